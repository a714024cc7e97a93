// Which file a key stands for. A bucket is a folder in the user's home. Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace mendfs::gateway::s3 {

/// In a bucket: it has a folder for each unfinished multipart upload. No key has this name in it.
constexpr const char* kUploadsFolder = ".s3-uploads";

/// Of the keys that mounts can make, which may be longer than those of S3, only these are served.
constexpr std::size_t kServedKeySizeMax = 4096;

/// Whether a folder of this name is a bucket.
bool is_bucket_name(std::string_view name);
/// S3's rules, which are narrower.
Result<void> check_new_bucket_name(std::string_view name);

struct Key {
  std::vector<std::string> path;  // from the home: the bucket first
  bool is_folder = false;         // the key ends with "/"
};
/// An error: no file can have this key.
Result<Key> key_of(const std::string& bucket, std::string_view key);
/// The same for an object that S3 is to make. A mount can make longer keys, and such that are not UTF-8.
Result<Key> new_key_of(const std::string& bucket, std::string_view key);

}  // namespace mendfs::gateway::s3
