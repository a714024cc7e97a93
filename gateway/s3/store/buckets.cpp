#include "gateway/s3/store/buckets.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "gateway/files/upload.h"
#include "gateway/s3/store/multipart.h"
#include "gateway/s3/wire/fault.h"
#include "gateway/s3/wire/keys.h"

namespace mendfs::gateway::s3 {
namespace {

/// The deepest key has this many names, counting its bucket.
constexpr std::size_t kLeftoverDepthMax = 513;

Error bucket_not_empty() { return fault(kBucketNotEmpty, "the bucket is not empty"); }

struct Leftover {
  std::size_t above = 0;  // the place of its folder in the list; the bucket is first
  std::string name;
  bool is_folder = false;
};

Path path_in(const std::vector<Leftover>& leftovers, std::size_t place) {
  Path path(1, leftovers[place].name);
  for (; place > 0; place = leftovers[place].above) path.push_back(leftovers[leftovers[place].above].name);
  std::reverse(path.begin(), path.end());
  return path;
}

/// Returns all that a bucket without objects has, each folder before what is in it.
Task<Result<std::vector<Leftover>>> leftovers_of(Tree* tree, std::string bucket) {
  std::vector<Leftover> found;
  found.push_back({0, std::move(bucket), true});
  for (std::size_t i = 0; i < found.size(); ++i) {
    const Path folder = path_in(found, i);
    if (folder.size() > kLeftoverDepthMax) co_return bucket_not_empty();
    const bool is_of_uploads = folder.size() > 1 && folder[1] == kUploadsFolder;
    std::uint64_t cookie = 0;
    for (bool has_more = found[i].is_folder; has_more;) {
      MENDFS_CO_TRY(const protocol::ReadDirectoryReply page,
                    co_await tree->list(folder, cookie, protocol::kDirectoryPageMax));
      for (const protocol::Dentry& entry : page.entries) {
        const bool is_folder = S_ISDIR(entry.attributes.mode);
        const bool may_go = is_folder ? !has_record(entry.attributes) : is_draft_name(entry.name);
        if (!may_go && !is_of_uploads) co_return bucket_not_empty();
        found.push_back({i, entry.name, is_folder});
        cookie = entry.cookie;
      }
      has_more = !page.end && !page.entries.empty();
    }
  }
  co_return found;
}

}  // namespace

Task<Result<std::vector<protocol::Dentry>>> entries_of(Tree& tree, Path folder,
                                                       std::function<bool(const protocol::Dentry&)> is_wanted) {
  std::vector<protocol::Dentry> entries;
  std::uint64_t cookie = 0;
  for (bool has_more = true; has_more;) {
    MENDFS_CO_TRY(protocol::ReadDirectoryReply page, co_await tree.list(folder, cookie, protocol::kDirectoryPageMax));
    has_more = !page.end && !page.entries.empty();
    if (has_more) cookie = page.entries.back().cookie;
    for (protocol::Dentry& entry : page.entries)
      if (is_wanted(entry)) entries.push_back(std::move(entry));
  }
  std::sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  co_return entries;
}

Task<Result<std::vector<protocol::Dentry>>> list_buckets(Tree& tree) {
  return entries_of(tree, Path(), [](const protocol::Dentry& entry) {
    return S_ISDIR(entry.attributes.mode) && is_bucket_name(entry.name);
  });
}

Task<Result<protocol::Attributes>> find_bucket(Tree& tree, std::string name) {
  if (is_bucket_name(name)) {
    Result<protocol::Attributes> found = co_await tree.find(Path(1, name));
    if (found ? S_ISDIR(found->mode) : found.code() != ErrorCode::NotFound) co_return found;
  }
  co_return fault(kNoSuchBucket, "there is no such bucket");
}

Task<Result<void>> make_bucket(Tree& tree, Records& records, std::string name, std::string location) {
  Result<protocol::Attributes> bucket = co_await find_bucket(tree, name);
  if (failed_with(bucket, kNoSuchBucket)) {
    MENDFS_CO_TRY_VOID(check_new_bucket_name(name));
    bucket = co_await tree.make_directory(Path(1, name));
    if (bucket && !location.empty()) {
      Record record;
      record.content = content_of(*bucket);
      record.location = std::move(location);
      MENDFS_CO_TRY_VOID(co_await records.write(bucket->inode, std::move(record)));
    }
    if (bucket.code() == ErrorCode::Exists) bucket = co_await find_bucket(tree, name);
    if (failed_with(bucket, kNoSuchBucket))
      co_return fault(kBucketAlreadyExists, "a file in the home folder has this name");
  }
  if (!bucket) co_return bucket.error();
  co_return Result<void>{};
}

Task<Result<void>> remove_bucket(Tree& tree, std::string name) {
  MENDFS_CO_TRY_VOID(co_await tree.find_changeable(Path(1, name)));
  MENDFS_CO_TRY(std::vector<Leftover> leftovers, co_await leftovers_of(&tree, name));
  for (; !leftovers.empty(); leftovers.pop_back()) {
    const Path path = path_in(leftovers, leftovers.size() - 1);
    const bool is_upload = leftovers.back().is_folder && path == folder_of_upload(name, path.back());
    Task<Result<void>> removal = is_upload ? remove_upload_folder(tree, path) : tree.remove(path, Condition());
    Result<void> removed = co_await std::move(removal);
    if (removed.code() == ErrorCode::NotEmpty) co_return bucket_not_empty();
    if (!removed && removed.code() != ErrorCode::NotFound) co_return removed;
  }
  co_return Result<void>{};
}

}  // namespace mendfs::gateway::s3
