#include "env/posix/sockets/token.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <sstream>
#include <utility>

#include "block/checksum.h"
#include "env/addresses.h"
#include "env/posix/system/whole_file.h"

namespace mendfs {
namespace {

constexpr std::string_view kTokenPrefix = "mendfs-";
constexpr std::size_t kCheckSize = 2;
/// Enough for the longest host name.
constexpr std::size_t kTokenTextSizeMax = 400;
/// A token stays valid if the clock is set back to this long before the token was made.
constexpr Duration kClockStepMax = std::chrono::minutes(1);

bool is_secret_name(std::string_view name) {
  return !name.empty() && name.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

/// The owner is checked because the key may lie in a folder where others can make files.
bool is_of_key_owner(const std::string& path, uid_t owner, mode_t forbidden) {
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0 && (status.st_uid == 0 || status.st_uid == owner) &&
         (status.st_mode & forbidden) == 0;
}

std::optional<Token> token_at_start(std::string_view text) {
  constexpr std::size_t kSign = kTokenPrefix.size() + 2 * (kTokenSize + kCheckSize);
  if (text.size() <= kSign || text[kSign] != '@') return std::nullopt;
  const std::optional<std::string> bytes =
      from_hex_digits(text.substr(kTokenPrefix.size(), 2 * kTokenSize), kTokenSize);
  if (!bytes) return std::nullopt;
  const SharedSecret secret = secret_from(*bytes);
  // The longest reading comes first, so that a whole token is never taken for one with a shorter port.
  for (; text.size() > kSign + 1; text.remove_suffix(1)) {
    Result<Address> address = parse_address(std::string(text.substr(kSign + 1)));
    if (!address.ok()) continue;
    Token token{std::move(*address), secret};
    if (token.text() == text) return token;
  }
  return std::nullopt;
}

}  // namespace

std::string Token::text() const {
  const std::string address = to_string(server);
  const Digest digest = sha256(bytes_of(secret.bytes + address));
  return fmt::format("{}{}{}@{}", kTokenPrefix, to_hex_digits(secret.bytes),
                     to_hex_digits({reinterpret_cast<const char*>(digest.data()), kCheckSize}), address);
}

Result<Token> Token::find_in(std::string_view text) {
  // Mail programs and terminals break long lines. The checksum covers the address, so it shows where the token ends.
  std::string joined(text);
  std::erase_if(joined, [](unsigned char sign) { return sign <= ' ' || sign == '\\'; });
  for (std::size_t at = joined.find(kTokenPrefix); at != std::string::npos; at = joined.find(kTokenPrefix, at + 1))
    if (std::optional<Token> token = token_at_start(std::string_view(joined).substr(at, kTokenTextSizeMax)))
      return std::move(*token);
  return Error{ErrorCode::InvalidArgument,
               "the token is mistyped or missing: copy all of it, from \"mendfs-\" to the port at its end"};
}

bool TokenRecord::is_valid(WallTime now, const KeyLines& key) const {
  return made <= now + kClockStepMax.count() && now < end() && key_name == key.last().name;
}

std::string TokenRecord::text() const {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(Duration(made));
  return fmt::format("{} {} {} {}\n", token.text(), seconds.count(), key_name, to_string(metaservers));
}

std::optional<TokenRecord> TokenRecord::parse(std::string_view text) {
  std::istringstream words{std::string(text)};
  std::string word;
  std::uint32_t seconds = 0;
  std::string name;
  std::string list;
  if (!(words >> word >> seconds >> name >> list)) return std::nullopt;
  Result<Token> found = Token::find_in(word);
  Result<std::vector<Address>> addresses = parse_addresses(list);
  if (!found.ok() || !addresses.ok()) return std::nullopt;
  return TokenRecord{std::move(*found), Duration(std::chrono::seconds(seconds)).count(), name, std::move(*addresses)};
}

std::string Grant::text() const { return to_string(metaservers) + "\n" + key.text(); }

Result<Grant> Grant::parse(const std::string& text) {
  const std::size_t end = std::min(text.find('\n'), text.size());
  MENDFS_TRY(std::vector<Address> addresses, parse_addresses(text.substr(0, end)));
  MENDFS_TRY(KeyLines lines, KeyLines::parse(std::string_view(text).substr(end), "the server's answer"));
  return Grant{std::move(addresses), std::move(lines)};
}

std::optional<TokenRecord> TokenFolder::find(std::string_view name) const {
  const std::string file = fmt::format("{}/{}", folder_, name);
  struct stat key{};
  if (!is_secret_name(name) || ::stat(key_file_.c_str(), &key) != 0 ||
      !is_of_key_owner(folder_, key.st_uid, S_IWGRP | S_IWOTH) || !is_of_key_owner(file, key.st_uid, S_IRWXO))
    return std::nullopt;
  const Result<std::string> content = read_whole(file);
  std::optional<TokenRecord> record = content.ok() ? TokenRecord::parse(*content) : std::nullopt;
  return record && record->token.secret.name == name ? record : std::nullopt;
}

Result<std::vector<TokenRecord>> TokenFolder::list() const {
  if (::access(key_file_.c_str(), R_OK) != 0) return error_from_errno(errno, "cannot read " + key_file_);
  std::vector<TokenRecord> records;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder_, error), last; !error && entry != last; entry.increment(error))
    if (std::optional<TokenRecord> record = find(entry->path().filename().string()))
      records.push_back(std::move(*record));
  if (error && error.value() != ENOENT) return error_from_errno(error.value(), "cannot read " + folder_);
  std::sort(records.begin(), records.end(), [](const auto& one, const auto& other) { return one.made < other.made; });
  return records;
}

Result<void> TokenFolder::add(const TokenRecord& record) const {
  const std::optional<FileRights> rights = rights_of_file(key_file_);
  if (!rights) return error_from_errno(errno, "cannot read " + key_file_);
  // Anybody may list the folder, since the names give nothing away. The files get the rights of the key.
  if ((::mkdir(folder_.c_str(), 0755) != 0 && errno != EEXIST) || ::chmod(folder_.c_str(), 0755) != 0)
    return error_from_errno(errno, "only root makes tokens: cannot write in " + folder_);
  return write_whole(folder_ + "/" + record.token.secret.name, record.text(), *rights);
}

Result<void> TokenFolder::remove(const TokenRecord& record) const {
  // The file is emptied first, because that is durable at once and the unlink is not.
  const std::string file = folder_ + "/" + record.token.secret.name;
  MENDFS_TRY_VOID(write_whole(file, "", {.mode = 0600}));
  ::unlink(file.c_str());
  return {};
}

}  // namespace mendfs
