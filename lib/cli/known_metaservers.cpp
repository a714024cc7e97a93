#include "cli/known_metaservers.h"

#include <algorithm>
#include <fstream>
#include <sstream>

#include "base/text.h"

namespace mendfs::cli {
namespace {

constexpr std::string_view kFilesystemWord = "filesystem ";

std::string content_of_file(const std::string& file) {
  std::ostringstream content;
  content << std::ifstream(file).rdbuf();
  return content.str();
}

}  // namespace

KnownMetaservers KnownMetaservers::parse(std::string_view text) {
  KnownMetaservers known;
  for (const TextLine& line : content_lines(text)) {
    if (line.text.starts_with(kFilesystemWord))
      known.filesystem = trimmed(std::string_view(line.text).substr(kFilesystemWord.size()));
    else if (const Result<Address> address = parse_address(line.text); address.ok())
      known.add({*address});
  }
  return known;
}

KnownMetaservers KnownMetaservers::read(const std::string& file) { return parse(content_of_file(file)); }

std::string KnownMetaservers::text() const {
  std::string lines =
      "# The filesystem of this host, and where its metaservers are or have been: a mount that names one asks all.\n";
  if (!filesystem.empty()) lines += std::string(kFilesystemWord) + filesystem + "\n";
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
  const std::string content = content_of_file(file);
  const KnownMetaservers known = KnownMetaservers::parse(content);
  // Lines cannot simply be added to UTF-16.
  if (!known.has_one_of(members) || content.find('\0') != std::string::npos) return;
  std::string more;
  for (const Address& member : members)
    if (!known.has_one_of({member})) more += to_string(member) + "\n";
  if (!more.empty()) std::ofstream(file, std::ios::app) << (content.ends_with('\n') ? "" : "\n") + more;
}

}  // namespace mendfs::cli
