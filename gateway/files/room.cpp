#include "gateway/files/room.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

namespace mendfs::gateway {
namespace {

/// What cannot be measured, as while the files are first counted, has neither sums nor quotas.
Task<Result<protocol::FolderReply>> measure_folder(Tree* tree, Path path) {
  protocol::FolderRequest request;
  request.operation = protocol::folder_op::Measure();
  Result<protocol::FolderReply> reply = co_await tree->ask(std::move(path), std::move(request));
  if (!reply && reply.code() != ErrorCode::Unavailable) co_return protocol::FolderReply();
  co_return reply;
}

/// This is what quotas count.
struct QuotaUse {
  std::uint64_t bytes = 0;
  std::uint64_t names = 0;
};

Task<Result<QuotaUse>> use_of_name(Tree* tree, Path path) {
  MENDFS_CO_TRY(const protocol::Attributes found, co_await tree->find(path));
  if (!S_ISDIR(found.mode)) co_return QuotaUse{found.size, 1};
  MENDFS_CO_TRY(const protocol::FolderReply folder, co_await measure_folder(tree, std::move(path)));
  co_return QuotaUse{folder.amount.bytes, folder.amount.files + folder.amount.directories + 1};
}

}  // namespace

Task<Result<void>> check_room_for_file(Tree& tree, protocol::Attributes directory, std::uint64_t size) {
  // Nothing is known of the disks before the dataservers' first reports.
  const auto has_room = [](const protocol::StatFsReply& space, std::uint64_t bytes) {
    return space.total_bytes == 0 || bytes <= space.free_bytes;
  };
  client::Filesystem& filesystem = tree.filesystem();
  MENDFS_CO_TRY(const protocol::StatFsReply here, co_await tree.in_time(filesystem.statfs(directory.inode)));
  if (has_room(here, size)) co_return Result<void>{};
  MENDFS_CO_TRY(const protocol::StatFsReply disks, co_await tree.in_time(filesystem.statfs()));
  const std::string shortage = fmt::format("room for {} of these {} bytes; delete files", here.free_bytes, size);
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
  for (to.pop_back(); to.size() > shared; to.pop_back()) {
    MENDFS_CO_TRY(const protocol::FolderReply folder, co_await measure_folder(&all, to));
    const protocol::Amount& has = folder.amount;
    if ((folder.quota_bytes != 0 && has.bytes + comes.bytes > folder.quota_bytes + goes.bytes) ||
        (folder.quota_files != 0 && has.files + has.directories + comes.names > folder.quota_files + goes.names))
      co_return Error{ErrorCode::OverQuota, "the quota of " + to_string(to) + " has no room for this"};
  }
  co_return Result<void>{};
}

Task<Result<InnermostQuota>> innermost_quota(Tree& tree, Path folder) {
  Tree whole(tree, User());
  folder.insert(folder.begin(), tree.home().begin(), tree.home().end());
  MENDFS_CO_TRY(Path path, co_await whole.existing_part(std::move(folder)));
  for (;; path.pop_back()) {
    MENDFS_CO_TRY(const protocol::FolderReply measured, co_await measure_folder(&whole, path));
    if (measured.quota_bytes != 0)
      co_return path.size() > tree.home().size() + 1 ? InnermostQuota::Below : InnermostQuota::AtOrAbove;
    if (path.empty()) co_return InnermostQuota::None;
  }
}

Task<Result<std::vector<ByteQuota>>> inner_quotas(Tree& tree, Path folder) {
  Tree all = tree.as_root();
  std::vector<ByteQuota> quotas;
  MENDFS_CO_TRY(Path path, co_await all.existing_part(std::move(folder)));
  for (; path.size() > 1; path.pop_back()) {
    MENDFS_CO_TRY(const protocol::FolderReply measured, co_await measure_folder(&all, path));
    if (measured.quota_bytes != 0) quotas.push_back({path, measured.quota_bytes, measured.amount.bytes});
  }
  co_return quotas;
}

Task<Result<std::uint64_t>> bytes_below(Tree& tree, Path folder) {
  Tree all = tree.as_root();
  MENDFS_CO_TRY(const protocol::FolderReply measured, co_await measure_folder(&all, std::move(folder)));
  co_return measured.amount.bytes;
}

}  // namespace mendfs::gateway
