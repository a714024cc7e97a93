#include "metaserver/snapshots/snapshot_versions.h"

#include <sys/stat.h>

#include <optional>
#include <set>
#include <utility>

#include "metaserver/snapshots/tree_diff.h"

namespace mendfs::metaserver {
namespace {

using protocol::Attributes;

/// Finds the regular file at the rest of the path, from `depth` on. Other errors say that there is none for this user.
Result<Attributes> follow_in(Subject& subject, const SnapshotRecord& snapshot, InodeNumber folder, std::size_t depth) {
  MENDFS_TRY(Attributes at, subject.names().directory_in(snapshot, folder));
  for (; depth < subject.path().size(); ++depth) {
    MENDFS_TRY_VOID(subject.check(at, protocol::kMaySearch));
    MENDFS_TRY(at, subject.names().lookup(at.inode, subject.path()[depth]));
  }
  if (!S_ISREG(at.mode)) return Error{ErrorCode::NotFound, "it is no file"};
  MENDFS_TRY_VOID(subject.check(at, protocol::kMayRead));
  return at;
}

protocol::TrashEntry as_version(const SnapshotRecord& snapshot, const Attributes& file) {
  protocol::TrashEntry entry;
  entry.id = snapshot.id;
  entry.inode = file.inode;
  entry.mode = file.mode;
  entry.uid = file.uid;
  entry.size = file.size;
  entry.mtime = file.mtime;
  entry.time = snapshot.time;
  entry.reason = protocol::TrashReason::Snapshot;
  entry.snapshot = snapshot.name;
  return entry;
}

}  // namespace

Result<std::vector<protocol::TrashEntry>> snapshot_versions(Subject& subject, WhichVersions which) {
  Namespace& names = subject.names();
  std::vector<protocol::TrashEntry> versions;
  const InodeNumber top = subject.request().top;
  MENDFS_TRY(const Subject::Folder* const first, subject.folder(top));
  const std::size_t top_depth = first->depth;
  std::vector<InodeNumber> folders{top};
  while (top_depth + folders.size() < subject.path().size()) {
    const Result<Attributes> next = names.lookup(folders.back(), subject.path()[top_depth + folders.size() - 1]);
    if (!next.ok() && next.code() != ErrorCode::NotFound) return next.error();
    if (!next.ok() || !S_ISDIR(next->mode)) break;
    folders.push_back(next->inode);
  }
  std::set<SnapshotId> seen;
  for (; !folders.empty(); folders.pop_back()) {
    MENDFS_TRY(const std::vector<SnapshotRecord> snapshots, names.snapshots_with(folders.back()));
    for (const SnapshotRecord& snapshot : snapshots) {
      if (!seen.insert(snapshot.id).second) continue;
      const Result<Attributes> file = follow_in(subject, snapshot, folders.back(), top_depth + folders.size() - 1);
      if (file.code() == ErrorCode::Corruption || file.code() == ErrorCode::Io) return file.error();
      if (!file.ok()) continue;
      bool is_same = false;
      if (which == WhichVersions::Different && subject.found()) {
        MENDFS_TRY(is_same, are_alike(names, *file, *subject.found()));
      }
      if (!is_same) versions.push_back(as_version(snapshot, *file));
    }
  }
  return versions;
}

}  // namespace mendfs::metaserver
