// Which file a key stands for. A bucket is a folder in the user's home. Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"
#include "gateway/files/uploads_folder.h"

namespace mendfs::gateway::s3 {

/// Mounts can make longer keys than S3 allows. They are served up to this size.
constexpr std::size_t kServedKeySizeMax = 4096;

/// The version id that stands for whatever file has the key now.
constexpr const char* kCurrentVersion = "null";

/// A name has any bytes, and a key is UTF-8. So in a key, a byte B of no character is the character U+10FE00 + B, which
/// is for private use. The bytes of such a character in a name are written likewise, so no two names have one key.
std::string as_key(std::string_view names);
/// Undoes as_key(). Bytes that are no stand-ins stay as they are.
std::string as_names(std::string_view key);

/// Returns whether a folder of this name is a bucket.
bool is_bucket_name(std::string_view name);
/// A new bucket must follow S3's rules for names, which are narrower.
Result<void> check_new_bucket_name(std::string_view name);

struct Key {
  std::vector<std::string> path;  // from the home: the bucket first
  bool is_folder = false;         // the key ends with "/"
};
/// Fails if no file can have this key.
Result<Key> key_of(const std::string& bucket, std::string_view key);
/// Works like key_of(), for an object that S3 is to make. A mount can make longer keys.
Result<Key> new_key_of(const std::string& bucket, std::string_view key);

}  // namespace mendfs::gateway::s3
