// A page of the keys in a bucket, in the order of their bytes. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "gateway/s3/store/records.h"
#include "gateway/s3/store/sorted_folders.h"

namespace mendfs::gateway::s3 {

struct ListQuery {
  std::string bucket;
  std::string prefix;
  std::string delimiter;
  std::string after;     // only keys and common prefixes above it
  bool goes_on = false;  // `after` may be where the page before has ended
  std::uint32_t count_max = 0;
};

/// Returns the common prefix that stands for a key which begins with `prefix`, or nothing if the key is listed itself.
/// Pure.
std::optional<std::string> common_prefix(const std::string& key, const std::string& prefix,
                                         const std::string& delimiter);

struct Listed {
  std::string key;
  bool is_prefix = false;  // then only `key` is set
  std::uint64_t size = 0;
  std::int64_t mtime = 0;
  std::string etag;  // in quotes
  std::string version_id;
};
/// Describes a file, or a folder that is an object.
Task<Result<Listed>> describe_object(Tree& tree, Records& records, std::string key, protocol::Attributes attributes);

struct ListPage {
  std::vector<Listed> entries;
  bool is_truncated = false;
};

/// A folder that the user may not read is an error: a client would take its files for deleted.
Task<Result<ListPage>> list_page(Tree& tree, SortedFolders& folders, Records& records, ListQuery query);

}  // namespace mendfs::gateway::s3
