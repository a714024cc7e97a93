// What people ask about a path and all below it: sums, quotas, the trash, versions, snapshots (docs/using/undo.md).
//
// It needs no session. `mend` asks with the key. A mount or a gateway asks for one of its users, and says who that is:
// the metaserver checks that user's rights. A change is not remembered, so it is never sent twice.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/meta/meta.h"
#include "protocol/meta/rights.h"
#include "protocol/meta/snapshot.h"

namespace mendfs::protocol {

/// A restore, or the emptying of a trash, is answered when it is done: that may be millions of files.
constexpr auto kFolderChangeWaitMax = std::chrono::hours(1);

/// What is absent stays.
struct FolderSettings {
  static constexpr std::int64_t kInherit = -1;
  static constexpr std::int64_t kTrashMax = std::chrono::nanoseconds(std::chrono::hours(24 * 3650)).count();

  std::optional<std::uint64_t> quota_bytes = {};  // 0: none
  std::optional<std::uint64_t> quota_files = {};  // 0: none. Folders count too
  std::optional<std::int64_t> trash = {};         // nanoseconds; 0: off; or kInherit
  template <class V>
  void fields(V& v) {
    v("quota_bytes", quota_bytes);
    v("quota_files", quota_files);
    v("trash", trash);
  }
};

enum class TrashReason : std::uint8_t {
  Deleted,
  Replaced,   // by a rename
  Truncated,  // these are the bytes that the file had before
  Orphaned,   // data that no file had
  Snapshot,   // a version that a snapshot has; never in the trash
  kMax = Snapshot,
};
/// "deleted", "replaced", ...
const char* to_string(TrashReason reason);

/// A name in the trash. A file of it can be read with open_found(), until its time is over.
struct TrashEntry {
  std::uint64_t id = 0;  // a later one has a greater one; none is used again
  std::string path;      // behind the one that was asked about: "" or "/a/b"
  InodeNumber inode = 0;
  std::uint32_t mode = 0;
  std::uint32_t uid = 0;
  std::uint64_t size = 0;
  std::int64_t mtime = 0;
  std::int64_t time = 0;  // when it came into the trash
  std::int64_t until = 0;
  TrashReason reason = TrashReason::Deleted;
  Actor by;
  std::string client;         // the mount or gateway through which that was done
  std::string snapshot = {};  // its name, if that is the reason. Then `id` and `time` are its own, and `until` is 0
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("path", path);
    v("inode", inode);
    v("mode", mode);
    v("uid", uid);
    v("size", size);
    v("mtime", mtime);
    v("time", time);
    v("until", until);
    v("reason", reason);
    v("by", by);
    v("client", client);
    v("snapshot", snapshot);
  }
};

/// Of what is in a folder, or was restored, or dropped from the trash.
struct Amount {
  std::uint64_t bytes = 0;  // the sizes of regular files
  std::uint64_t files = 0;  // all that is no folder
  std::uint64_t directories = 0;
  bool operator==(const Amount&) const = default;
  template <class V>
  void fields(V& v) {
    v("bytes", bytes);
    v("files", files);
    v("directories", directories);
  }
};

struct SnapshotInfo {
  std::string name;
  std::string path;  // of its folder, as TrashEntry::path
  bool is_inherited =
      false;  // it is of a folder above, or of one that this was in. Then `path` and `amount` say nothing
  std::int64_t time = 0;
  bool is_pending = false;  // it waits for a dataserver, and is not in ".snap" yet
  bool is_scheduled = false;
  Amount amount;
  /// In a list: about so many bytes only this snapshot has. Nothing: not known, or it is inherited.
  std::optional<std::uint64_t> frees = std::nullopt;
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("path", path);
    v("is_inherited", is_inherited);
    v("time", time);
    v("is_pending", is_pending);
    v("is_scheduled", is_scheduled);
    v("amount", amount);
    v.since(18, "frees", frees);
  }
};

struct FolderReply {
  std::string path;  // from the root of the filesystem
  /// Measure, Set: all below the path. Of the other changes: what was restored or dropped.
  Amount amount;

  // Measure, Set.
  std::uint64_t quota_bytes = 0;  // of this folder itself
  std::uint64_t quota_files = 0;
  std::int64_t trash = 0;  // for how long what is deleted here is kept, whichever folder says so

  // ListTrash: in no order. ListVersions: the newest first. RestoreVersion: the one that is back.
  std::vector<TrashEntry> entries;
  std::string next;  // FolderRequest::after for the next page; empty: this is the last
  /// Files that were deleted up to this time may have left the trash early, for want of space. 0: none has.
  std::int64_t incomplete_until = 0;

  // RestoreTrash, EmptyTrash.
  struct Beside {
    std::string path;  // as TrashEntry::path
    std::string name;  // that it has now, since its own is taken
    template <class V>
    void fields(V& v) {
      v("path", path);
      v("name", name);
    }
  };
  std::vector<Beside> beside;  // the first few
  std::uint64_t beside_count = 0;
  std::uint64_t left =
      0;  // deleted names that the asker sees there still. CompareSnapshots: folders that they may not list

  // Of snapshots.
  std::vector<SnapshotInfo> snapshots;  // the oldest first; or the one that was created or deleted
  /// ListSnapshots, for administrators: about so many bytes only snapshots have, in the whole filesystem.
  std::optional<std::uint64_t> held_by_snapshots = std::nullopt;
  std::vector<PathChange> changes;
  Schedule schedule;
  template <class V>
  void fields(V& v) {
    v("path", path);
    v("amount", amount);
    v("quota_bytes", quota_bytes);
    v("quota_files", quota_files);
    v("trash", trash);
    v("entries", entries);
    v("next", next);
    v("incomplete_until", incomplete_until);
    v("beside", beside);
    v("beside_count", beside_count);
    v("left", left);
    v("snapshots", snapshots);
    v.since(18, "held_by_snapshots", held_by_snapshots);
    v("changes", changes);
    v("schedule", schedule);
  }
};
/// A packed FolderReply has no more, so that it fits into an ioctl(2) (folder_ioctl.h).
constexpr std::size_t kFolderReplySizeMax = 16'000;

struct FolderRequest {
  static constexpr const char* kMethod = "fs.folder";
  static constexpr bool kMayChange = false;  // as far as sessions are concerned
  using Reply = FolderReply;
  enum class Action : std::uint8_t {
    Measure,
    ListTrash,
    ListVersions,
    ListSnapshots,  // those that have the folder, and those of folders below it
    CompareSnapshots,
    Set,
    RestoreTrash,
    EmptyTrash,
    RestoreVersion,
    CreateSnapshot,
    DeleteSnapshot,
    ScheduleSnapshots,
    kMax = ScheduleSnapshots,
  };
  bool only_reads() const { return action < Action::Set; }
  bool is_about_snapshots() const {
    return action == Action::ListSnapshots || action == Action::CompareSnapshots || action >= Action::CreateSnapshot;
  }

  CallHeader call;
  Action action = Action::Measure;
  User user;              // root, unless it is named
  bool is_admin = false;  // root always is
  std::string client;     // as TrashEntry::client
  /// The user has got to this folder, and the path begins there. No symlink is followed, and no "..".
  InodeNumber top = kRootInode;
  std::string path;
  FolderSettings settings;     // Set
  std::string after;           // all that only read
  bool all = false;            // RestoreTrash: also what was deleted before the last deletion
  std::uint64_t version = 0;   // RestoreVersion: 1 is the newest
  std::string snapshot;        // its name. RestoreVersion: in place of `version`
  std::string later_snapshot;  // CompareSnapshots; empty: the present
  Schedule schedule;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("action", action);
    v("user", user);
    v("is_admin", is_admin);
    v("client", client);
    v("top", top);
    v("path", path);
    v("settings", settings);
    v("after", after);
    v("all", all);
    v("version", version);
    v("snapshot", snapshot);
    v("later_snapshot", later_snapshot);
    v("schedule", schedule);
  }
};

/// The packed MetaReply that tells of it, and back.
std::string pack_answer(const Result<FolderReply>& reply);
Result<FolderReply> unpack_answer(std::string_view packed);

}  // namespace mendfs::protocol
