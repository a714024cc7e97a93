// The folder at one end of a mirror, and its snapshots. Loop thread only.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/filesystem.h"
#include "env/loop.h"
#include "env/task.h"
#include "mirror/base/records.h"
#include "protocol/meta/compare.h"

namespace mendfs::mirror {

using protocol::SeenFile;
using MaybeFile = std::optional<SeenFile>;

/// A folder has this extended attribute while it is partly received (receive/progress_note.h).
constexpr std::string_view kProgressName = "trusted.mendfs.receiving";
bool has_progress_note(const SeenFile& folder);
/// The top of a received snapshot has a progress note too, and `cp -a` copies it to live folders. Such a folder also
/// has the arrival note, which a receiver removes before its first edit and sets only after it has checked the result.
bool is_partly_received(const SeenFile& folder);

FileState state_of(const SeenFile& file);
/// True only if both are states of one inode, whose bytes nobody has changed in between.
bool have_same_bytes(const SeenFile& one, const SeenFile& other);
/// Returns the inode's number if it is a directory, and else 0.
InodeNumber as_directory(const MaybeFile& file);
/// Returns `prefix` and the time, as in "before-rollback-2026.03.01-14.05.09".
std::string name_with_time(const std::string& prefix, WallTime time);

/// Returns nothing if there is no such name, or if `directory` is 0.
Task<Result<MaybeFile>> find_name(client::Filesystem& files, InodeNumber directory, std::string name);
/// The same for a path of a stream. It follows no symlink.
Task<Result<MaybeFile>> find_below(client::Filesystem& files, InodeNumber top, std::string path);
/// Fails with StaleHandle if the inode is gone.
Task<Result<SeenFile>> see_inode(client::Filesystem& files, InodeNumber inode);

struct Snapshot {
  std::string name;
  SnapshotKey key;
  WallTime time = 0;  // at its first source
  InodeNumber top = 0;
  bool is_inherited = false;
  std::optional<protocol::Arrival> arrival;
  bool is_partial = false;  // it was taken while the folder was partly received

  std::vector<std::string> lacking() const { return arrival ? arrival->lacking : std::vector<std::string>(); }
};
inline bool is_same_folder(const SnapshotKey& one, const SnapshotKey& other) {
  return one.cluster == other.cluster && one.folder == other.folder;
}
/// Returns null if none has the key.
const Snapshot* with_key(const std::vector<Snapshot>& all, const std::optional<SnapshotKey>& key);

class Folder {
 public:
  enum class IfMissing { Fail, Make };
  /// `path` is from the root of the filesystem. `loop` and `files` outlive the folder.
  static Task<Result<Folder>> open(Loop& loop, client::Filesystem& files, std::string path, IfMissing if_missing);

  Loop& loop() const { return *loop_; }
  client::Filesystem& files() const { return *files_; }
  const std::string& path() const { return path_; }
  InodeNumber inode() const { return inode_; }
  /// The root is the first, and this folder is the last.
  const std::vector<InodeNumber>& inodes_from_root() const { return inodes_from_root_; }
  /// Returns the path of this folder from the one at this index of inodes_from_root().
  std::string path_below(std::size_t depth) const;
  /// Tells this folder from those of all filesystems, as far as 32 bits can.
  std::uint32_t tag() const;

  /// Keeps other mirrors and rollbacks off until the session ends. It waits for the session of a killed one to end.
  Task<Result<void>> lock();
  /// Fails if the session has lapsed, and has lost the lock.
  Task<Result<void>> check_lock();

  /// Returns those that have the folder and are not pending, the oldest first.
  Task<Result<std::vector<Snapshot>>> snapshots();
  /// Returns the paths of the folders below that have snapshots of their own.
  Task<Result<std::vector<std::string>>> folders_with_snapshots();
  Task<Result<Snapshot>> snapshot(std::string name);
  /// Takes it unless it is there, and waits until it is no longer pending.
  Task<Result<Snapshot>> take(std::string name);
  /// Takes a new one, with the time between `prefix` and `suffix` as its name. If that is taken, or in `avoided`, it
  /// names a later second.
  Task<Result<Snapshot>> take_new(std::string prefix, std::string suffix = {}, std::set<std::string> avoided = {});
  /// It is fine if there is none.
  Task<Result<void>> drop(std::string name);
  Task<Result<protocol::FolderReply>> ask(protocol::FolderOperation operation, std::string after = {});

 private:
  Folder(Loop& loop, client::Filesystem& files, std::string path)
      : loop_(&loop), files_(&files), path_(std::move(path)) {}
  Task<Result<std::vector<protocol::SnapshotInfo>>> list();
  Task<Result<std::optional<protocol::SnapshotInfo>>> find_own(std::string name);
  Task<Result<Snapshot>> look_into(protocol::SnapshotInfo info);

  Loop* loop_;
  client::Filesystem* files_;
  std::string path_;
  InodeNumber inode_ = 0;
  std::vector<InodeNumber> inodes_from_root_{kRootInode};
  ClusterId cluster_;
};

}  // namespace mendfs::mirror
