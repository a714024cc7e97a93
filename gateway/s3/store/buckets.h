// Buckets are the folders in a user's home. Loop thread only.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "gateway/files/tree.h"
#include "gateway/s3/store/records.h"

namespace mendfs::gateway::s3 {

/// Returns those entries of a folder that are wanted, in the order of their names.
Task<Result<std::vector<protocol::Dentry>>> entries_of(Tree& tree, Path folder,
                                                       std::function<bool(const protocol::Dentry&)> is_wanted);

Task<Result<std::vector<protocol::Dentry>>> list_buckets(Tree& tree);
/// Fails with NoSuchBucket if there is none.
Task<Result<protocol::Attributes>> find_bucket(Tree& tree, std::string name);
/// A bucket that exists stays as it is.
Task<Result<void>> make_bucket(Tree& tree, Records& records, std::string name, std::string location);
/// Also removes the bucket's empty folders and unfinished uploads. Fails with BucketNotEmpty if it has anything else,
/// such as a symbolic link.
Task<Result<void>> remove_bucket(Tree& tree, std::string name);

}  // namespace mendfs::gateway::s3
