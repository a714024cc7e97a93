#include "gateway/s3/wire/keys.h"

#include "base/text.h"
#include "gateway/files/upload.h"
#include "gateway/http/message.h"
#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/text.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kKeySizeMax = 1024;

bool has_only(std::string_view text, std::string_view characters) {
  return text.find_first_not_of(characters) == std::string_view::npos;
}

}  // namespace

bool is_bucket_name(std::string_view name) {
  return check_name(name).ok() && name.front() != '.' &&
         has_only(lower_case(name), "abcdefghijklmnopqrstuvwxyz0123456789.-_");
}

Result<void> check_new_bucket_name(std::string_view name) {
  const bool has_size = name.size() >= 3 && name.size() <= 63;
  const auto is_mark = [](char c) { return c == '.' || c == '-'; };
  if (has_size && has_only(name, "abcdefghijklmnopqrstuvwxyz0123456789.-") && !is_mark(name.front()) &&
      !is_mark(name.back()) && name.find("..") == std::string_view::npos)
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
    const std::string_view name = take_until(key, '/');
    if (name.empty())
      return fault(kInvalidArgument, "a key is the path of a file: it has no \"//\", and no \"/\" at its front");
    MENDFS_TRY_VOID(check_name(name));
    if (name == kUploadsFolder || is_draft_name(name))
      return fault(kInvalidArgument, "names such as " + std::string(name) + " are for unfinished uploads");
    found.path.emplace_back(name);
  }
  return found;
}

Result<Key> new_key_of(const std::string& bucket, std::string_view key) {
  if (key.size() > kKeySizeMax) return fault(kKeyTooLong, "a key has at most 1024 bytes");
  if (as_utf8(key) != key) return fault(kInvalidArgument, "a key is text in UTF-8");
  return key_of(bucket, key);
}

}  // namespace mendfs::gateway::s3
