#include "gateway/files/room.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace mendfs::gateway {
namespace {

/// Returns the folders from the root of the filesystem to the end of the path, as far as they exist.
Task<Result<std::vector<InodeNumber>>> folders_on(Tree* tree, Path path) {
  path.insert(path.begin(), tree->home().begin(), tree->home().end());
  std::vector<InodeNumber> folders(1, kRootInode);
  for (const std::string& name : path) {
    const Result<protocol::Attributes> next = co_await tree->in_time(tree->filesystem().lookup(folders.back(), name));
    if (next.code() == ErrorCode::Unavailable) co_return next.error();
    if (!next || !S_ISDIR(next->mode)) break;
    folders.push_back(next->inode);
  }
  co_return folders;
}

/// Leaves out the first `skipped` folders, counted from the root of the filesystem.
Task<Result<std::vector<ByteQuota>>> quotas_on(Tree* tree, Path path, std::size_t skipped) {
  MENDFS_CO_TRY(const std::vector<InodeNumber> folders, co_await folders_on(tree, path));
  std::vector<ByteQuota> quotas;
  for (std::size_t depth = folders.size(); depth-- > skipped;) {
    path.resize(depth - std::min(depth, tree->home().size()));
    MENDFS_CO_TRY(const protocol::FolderReply sums, co_await measure_folder(*tree, folders[depth]));
    if (sums.quota_bytes != 0) quotas.push_back({path, folders[depth], sums.quota_bytes, sums.amount.bytes});
  }
  co_return quotas;
}

/// This is what quotas count.
struct QuotaUse {
  std::uint64_t bytes = 0;
  std::uint64_t names = 0;
  bool has_other_names = false;
};

Task<Result<QuotaUse>> use_of_name(Tree* tree, Path path) {
  MENDFS_CO_TRY(const protocol::Attributes found, co_await tree->find(std::move(path)));
  if (!S_ISDIR(found.mode)) co_return QuotaUse{found.size, 1, found.link_count > 1};
  MENDFS_CO_TRY(const protocol::FolderReply folder, co_await measure_folder(*tree, found.inode));
  co_return QuotaUse{folder.amount.bytes, folder.amount.files + folder.amount.directories + 1};
}

}  // namespace

Task<Result<void>> check_room_for_file(Tree& tree, protocol::Attributes directory, std::uint64_t size) {
  // Nothing is known of the disks before the dataservers' first reports.
  const auto has_room = [](const protocol::StatFsReply& space, std::uint64_t bytes) {
    return space.total_bytes == 0 || bytes <= space.room_max();
  };
  client::Filesystem& filesystem = tree.filesystem();
  MENDFS_CO_TRY(const protocol::StatFsReply here, co_await tree.in_time(filesystem.statfs(directory.inode)));
  if (has_room(here, size)) co_return Result<void>{};
  MENDFS_CO_TRY(const protocol::StatFsReply disks, co_await tree.in_time(filesystem.statfs()));
  const std::string shortage = fmt::format("room for {} of these {} bytes; delete files", here.room_max(), size);
  if (has_room(disks, size))
    co_return Error{ErrorCode::OverQuota, "the quota of a folder has " + shortage + ", or have it raised"};
  // Free space is told for the copies of the root folder, and a file with fewer needs less.
  MENDFS_CO_TRY(const protocol::Attributes root, co_await tree.in_time(filesystem.get_attributes(kRootInode)));
  const std::uint64_t usual = root.layout.copy_count;
  const std::uint64_t copies = directory.layout.copy_count;
  if (copies < usual && has_room(disks, size / usual * copies)) co_return Result<void>{};
  co_return Error{ErrorCode::NoSpace, "the disks are too full: there is " + shortage + ", or add a dataserver"};
}

Task<Result<void>> check_room_to_replace(Tree& tree, Path from, Path to) {
  Tree all = tree.as_root();
  MENDFS_CO_TRY(const QuotaUse comes, co_await use_of_name(&all, from));
  MENDFS_CO_TRY(const QuotaUse goes, co_await use_of_name(&all, to));
  // The folders above both paths count it already.
  const auto shared = static_cast<std::size_t>(std::ranges::mismatch(from, to).in2 - to.begin());
  to.pop_back();
  MENDFS_CO_TRY(std::vector<InodeNumber> folders, co_await folders_on(&tree, to));
  // This one question covers all quotas. Each of those below costs the metaserver as much.
  MENDFS_CO_TRY(const protocol::StatFsReply room, co_await tree.in_time(tree.filesystem().statfs(folders.back())));
  if (!comes.has_other_names && comes.bytes < room.free_bytes && comes.names <= room.free_inodes.value_or(comes.names))
    co_return Result<void>{};
  for (; folders.size() > tree.home().size() + shared + 1; folders.pop_back(), to.pop_back()) {
    MENDFS_CO_TRY(const protocol::FolderReply folder, co_await measure_folder(tree, folders.back()));
    if (comes.has_other_names && (folder.quota_bytes != 0 || folder.quota_files != 0))
      co_return Error{ErrorCode::CrossDevice, "a hard link does not lead into a folder with a quota: copy the file"};
    const protocol::Amount& has = folder.amount;
    if ((folder.quota_bytes != 0 && has.bytes + comes.bytes > folder.quota_bytes + goes.bytes) ||
        (folder.quota_files != 0 && has.files + has.directories + comes.names > folder.quota_files + goes.names))
      co_return Error{ErrorCode::OverQuota, "the quota of " + to_string(to) + " has no room for this"};
  }
  co_return Result<void>{};
}

Task<Result<protocol::FolderReply>> measure_folder(Tree& tree, InodeNumber folder) {
  Result<protocol::FolderReply> reply = co_await tree.ask_about(folder, protocol::folder_op::Measure());
  if (!reply && reply.code() != ErrorCode::Unavailable) co_return protocol::FolderReply();
  co_return reply;
}

Task<Result<std::vector<ByteQuota>>> quotas_of(Tree& tree, Path folder) {
  return quotas_on(&tree, std::move(folder), 0);
}

Task<Result<std::vector<ByteQuota>>> inner_quotas(Tree& tree, Path folder) {
  return quotas_on(&tree, std::move(folder), tree.home().size() + 2);
}

Task<Result<std::uint64_t>> bytes_below(Tree& tree, Path folder) {
  Tree all = tree.as_root();
  const Result<QuotaUse> use = co_await use_of_name(&all, std::move(folder));
  if (use.code() == ErrorCode::Unavailable) co_return use.error();
  co_return use ? use->bytes : 0;
}

}  // namespace mendfs::gateway
