#include "metaserver/namespace/tree_walk.h"

#include <sys/stat.h>

#include <utility>

namespace mendfs::metaserver {
namespace {

/// Others wait for so many at once.
constexpr std::uint32_t kPageSize = 128;

}  // namespace

Result<void> TreeWalk::add_snapshots(const Directory& folder) {
  MENDFS_TRY(const std::vector<SnapshotRecord> own, names_.snapshots_of(folder.inode));
  for (const SnapshotRecord& snapshot : own) {
    if (snapshot.state != SnapshotState::Shown) continue;
    MENDFS_TRY(const protocol::Attributes top, names_.directory_in(snapshot, folder.inode));
    left_.push_back({top.inode, folder.path + "/" + std::string(protocol::kSnapshotsName) + "/" + snapshot.name, 0});
  }
  return {};
}

Task<void> TreeWalk::load() {
  const Directory& at = left_.back();
  const auto read_snapshots = [&] { return names_.snapshots_of(at.inode); };
  const auto read_top = [&](const SnapshotRecord& snapshot) {
    return snapshot.state == SnapshotState::Shown && names_.directory_in(snapshot, at.inode).ok();
  };
  if (snapshots_ == Snapshots::Walked && at.cookie == 0)
    (void)co_await names_.without_blocking(read_snapshots, read_top);
  (void)co_await names_.without_blocking([&] { return names_.read_directory(at.inode, at.cookie, kPageSize); });
}

Result<std::vector<TreeWalk::Entry>> TreeWalk::next() {
  const Directory at = std::move(left_.back());
  left_.pop_back();
  if (snapshots_ == Snapshots::Walked && at.cookie == 0) MENDFS_TRY_VOID(add_snapshots(at));
  MENDFS_TRY(NamesRead page, names_.read_directory(at.inode, at.cookie, kPageSize));
  if (!page.end) left_.push_back({at.inode, at.path, page.next});
  std::vector<Entry> entries;
  for (protocol::Dentry& found : page.entries) {
    std::string path = at.path + "/" + found.name;
    if (S_ISDIR(found.attributes.mode)) left_.push_back({found.attributes.inode, path, 0});
    entries.push_back({at.inode, std::move(found.name), std::move(path), std::move(found.attributes)});
  }
  return entries;
}

}  // namespace mendfs::metaserver
