#include "gateway/s3/wire/keys.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "base/text.h"
#include "gateway/files/upload.h"
#include "gateway/http/message.h"
#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/text.h"
#include "protocol/meta/users.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kKeySizeMax = 1024;

bool has_only(std::string_view text, std::string_view characters) {
  return text.find_first_not_of(characters) == std::string_view::npos;
}

/// U+10FE80 to U+10FEFF in UTF-8: these two bytes, one with the top two bits of B, and one with its other six.
constexpr std::string_view kStandInFront = "\xF4\x8F";
constexpr std::size_t kStandInSize = 4;

/// The byte for which the first character of `text` stands, if it is a stand-in.
std::optional<char> stray_byte_of(std::string_view text) {
  if (text.size() < kStandInSize || !text.starts_with(kStandInFront)) return std::nullopt;
  const unsigned high = static_cast<unsigned char>(text[2]);
  const unsigned low = static_cast<unsigned char>(text[3]);
  if ((high != 0xBA && high != 0xBB) || (low & 0xC0) != 0x80) return std::nullopt;
  return static_cast<char>((high & 3) << 6 | (low & 0x3F));
}

/// The size of the first character. It is 0 if that is no valid character, or is a stand-in.
std::size_t plain_character_size(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80) return 1;
  const std::string_view character = text.substr(0, static_cast<std::size_t>(std::countl_one(lead)));
  const bool is_one = character.size() <= kStandInSize && as_utf8(character) == character;
  return is_one && !stray_byte_of(character) ? character.size() : 0;
}

}  // namespace

std::string as_key(std::string_view names) {
  std::string key;
  key.reserve(names.size());
  while (!names.empty()) {
    const std::size_t size = plain_character_size(names);
    key.append(names.substr(0, size));
    if (size == 0) {
      const unsigned byte = static_cast<unsigned char>(names.front());
      key.append(kStandInFront);
      key.push_back(static_cast<char>(0xB8 | byte >> 6));
      key.push_back(static_cast<char>(0x80 | (byte & 0x3F)));
    }
    names.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return key;
}

std::string as_names(std::string_view key) {
  std::string names;
  names.reserve(key.size());
  while (!key.empty()) {
    const std::optional<char> stray = stray_byte_of(key);
    names.push_back(stray.value_or(key.front()));
    key.remove_prefix(stray ? kStandInSize : 1);
  }
  return names;
}

bool is_bucket_name(std::string_view name) { return protocol::names_a_bucket(name); }

Result<void> check_new_bucket_name(std::string_view name) {
  if (has_only(name, "0123456789.") && std::ranges::count(name, '.') == 3)
    return fault(kInvalidBucketName, "a bucket's name does not have the form of an IP address");
  const bool has_size = name.size() >= 3 && name.size() <= 63;
  const auto is_mark = [](char c) { return c == '.' || c == '-'; };
  if (has_size && has_only(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") && !is_mark(name.front()) &&
      !is_mark(name.back()) && !name.contains(".."))
    return {};
  return fault(kInvalidBucketName,
               "a bucket's name has 3 to 63 small letters and digits, with dots and dashes among them");
}

Result<Key> key_of(const std::string& bucket, std::string_view key) {
  if (key.empty()) return fault(kInvalidArgument, "the key is empty");
  if (key.size() > kServedKeySizeMax) return fault(kKeyTooLong, "a key has at most 1024 bytes");
  Key found;
  found.path.push_back(bucket);
  found.is_folder = key.ends_with('/');
  while (!key.empty()) {
    const std::string_view part = take_until(key, '/');
    std::string name = as_names(part);
    if (name != part && as_key(name) != part)
      return fault(kInvalidArgument, "in a key, U+10FE80 to U+10FEFF stand for bytes that are not UTF-8");
    if (name.empty())
      return fault(kInvalidArgument, "a key is the path of a file: it has no \"//\", and no \"/\" at its front");
    MENDFS_TRY_VOID(check_name(name));
    if (name == kUploadsFolder || is_draft_name(name))
      return fault(kInvalidArgument, "names such as " + name + " are for unfinished uploads");
    found.path.push_back(std::move(name));
  }
  return found;
}

Result<Key> new_key_of(const std::string& bucket, std::string_view key) {
  if (key.size() > kKeySizeMax) return fault(kKeyTooLong, "a key has at most 1024 bytes");
  if (as_utf8(key) != key) return fault(kInvalidArgument, "a key is text in UTF-8");
  return key_of(bucket, key);
}

}  // namespace mendfs::gateway::s3
