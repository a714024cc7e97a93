#include "cli/known_metaservers.h"

#include <strings.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <sstream>

#include "base/text.h"

namespace mendfs::cli {
namespace {

constexpr const char* kFilesystemWord = "filesystem";

std::vector<std::string> words_of_line(std::string line) {
  std::ranges::replace_if(
      line, [](char sign) { return sign == ',' || sign == ';' || sign == '"' || sign == '\''; }, ' ');
  std::istringstream words(line);
  return {std::istream_iterator<std::string>(words), {}};
}

std::string content_of_file(const std::string& file) {
  std::ostringstream content;
  content << std::ifstream(file).rdbuf();
  return content.str();
}

std::string notes_of(const std::string& filesystem) { return "/var/lib/mendfs/metaservers-" + filesystem; }

/// Several processes may do this at once.
void append_unknown(const std::string& file, const KnownMetaservers& known, const std::vector<Address>& members) {
  std::string more;
  for (const Address& member : members)
    if (!known.has_one_of({member})) more += to_string(member) + "\n";
  if (more.empty()) return;
  const std::string content = content_of_file(file);
  // Lines cannot simply be added to UTF-16.
  if (content.contains('\0')) return;
  std::ofstream(file, std::ios::app) << (content.empty() || content.ends_with('\n') ? "" : "\n") + more;
}

}  // namespace

KnownMetaservers KnownMetaservers::parse(std::string_view text) {
  KnownMetaservers known;
  for (const TextLine& line : content_lines(text)) {
    const std::vector<std::string> words = words_of_line(line.text);
    if (words.size() == 2 && ::strcasecmp(words.front().c_str(), kFilesystemWord) == 0) {
      known.filesystem = words.back();
      continue;
    }
    std::vector<Address> addresses;
    for (const std::string& word : words)
      if (const Result<Address> address = parse_address(word); address.ok()) addresses.push_back(*address);
    // A number within a sentence is no port.
    if (addresses.size() == words.size()) known.add(addresses);
  }
  return known;
}

KnownMetaservers KnownMetaservers::read(const std::string& file) {
  KnownMetaservers known = parse(content_of_file(file));
  if (!known.filesystem.empty()) known.add(parse(content_of_file(notes_of(known.filesystem))).addresses);
  return known;
}

std::string KnownMetaservers::text() const {
  std::string lines =
      "# The filesystem of this host, and where its metaservers are or have been: a mount that names one asks all.\n";
  if (!filesystem.empty()) lines += std::string(kFilesystemWord) + " " + filesystem + "\n";
  for (const Address& address : addresses) lines += to_string(address) + "\n";
  return lines;
}

void KnownMetaservers::add(const std::vector<Address>& more) {
  for (const Address& address : more)
    if (std::find(addresses.begin(), addresses.end(), address) == addresses.end()) addresses.push_back(address);
}

bool KnownMetaservers::has_one_of(const std::vector<Address>& named) const {
  return std::find_first_of(named.begin(), named.end(), addresses.begin(), addresses.end()) != named.end();
}

std::vector<Address> KnownMetaservers::around(const std::vector<Address>& named) const {
  KnownMetaservers all{filesystem, named};
  if (has_one_of(named)) all.add(addresses);
  return all.addresses;
}

void remember_metaservers(const std::vector<Address>& members, const std::string& file) {
  if (KnownMetaservers::read(file).has_one_of(members))
    append_unknown(file, KnownMetaservers::parse(content_of_file(file)), members);
}

void note_metaservers(const std::string& filesystem, const std::vector<Address>& members) {
  const KnownMetaservers known = KnownMetaservers::read();
  if (known.filesystem == filesystem) append_unknown(notes_of(filesystem), known, members);
}

}  // namespace mendfs::cli
