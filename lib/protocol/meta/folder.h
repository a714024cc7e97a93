// What people ask about a path and all below it: sums, quotas, the trash, versions, snapshots (docs/using/undo.md).
//
// It needs no session. `mend` asks with the key. A mount or a gateway asks for one of its users, and says who that is:
// the metaserver checks that user's rights. A change is not remembered, so it is never sent twice.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "protocol/meta/meta.h"
#include "protocol/meta/rights.h"
#include "protocol/meta/snapshot.h"

namespace mendfs::protocol {

/// A restore, or the emptying of a trash, is answered when it is done: that may be millions of files.
constexpr auto kFolderChangeWaitMax = std::chrono::hours(1);

/// A setting that is absent stays as it is.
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

/// Joins the path that was asked about and one that an answer gives, such as TrashEntry::path.
std::string joined_path(const std::string& asked, const std::string& rest);

/// Counts what is in a folder, or was restored, or was dropped from the trash.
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
  /// It was taken of a folder above, or of one that this folder was in. Then `path` and `amount` say nothing.
  bool is_inherited = false;
  std::int64_t time = 0;
  bool is_pending = false;  // it waits for a dataserver, and is not in ".snap" yet
  bool is_scheduled = false;
  Amount amount;
  /// Deleting it frees about so many bytes. Only a list tells that, once it is counted, and not of inherited ones.
  std::optional<std::uint64_t> frees = std::nullopt;
  /// It cannot be deleted before this time, if the filesystem keeps running. 0: it is not held.
  std::int64_t held_until = 0;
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
    v.since(18, "held_until", held_until);
  }
};

/// Each operation fills the members that name it, and leaves the others empty.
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
  /// The user still sees so many deleted names there. CompareSnapshots: the user may not list so many folders.
  std::uint64_t left = 0;

  // The operations on snapshots.
  std::vector<SnapshotInfo> snapshots;  // the oldest first; or the one that was created, held or deleted
  /// ListSnapshots, for administrators: about so many bytes only snapshots have, in the whole filesystem.
  std::optional<std::uint64_t> held_by_snapshots = std::nullopt;
  std::vector<PathChange> changes;  // CompareSnapshots
  Schedule schedule;                // ListSnapshots, ScheduleSnapshots

  /// Adds the next page to this one.
  void append(FolderReply page) {
    std::ranges::move(page.entries, std::back_inserter(entries));
    std::ranges::move(page.snapshots, std::back_inserter(snapshots));
    std::ranges::move(page.changes, std::back_inserter(changes));
    left += page.left;
    next = std::move(page.next);
  }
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

/// The operations. To add one, write its struct, list it in FolderOperation, and give it a handler in
/// metaserver/api/folder_methods.h. List its arguments in a fields(), as in any other message.
namespace folder_op {

enum class Changes : std::uint8_t {
  Nothing,  // it may be sent again, and it works on a read-only mount or filesystem
  Folders,  // their names, trash or settings. Such operations run one at a time
  Snapshots,
};

/// The metaserver checks this before it calls the handler. Each user must also be able to reach the path.
enum class Needs : std::uint8_t {
  RightsOfEach,  // the handler checks the rights of each entry that it shows or changes
  RightToList,   // if the path is a folder
  Administrator,
};

struct Traits {
  std::uint8_t number;  // it travels, so it never changes. A new operation takes the next free one
  Changes changes;
  Needs needs;
  Level since;  // the level that brought the operation; it is refused below. A later argument leaves this alone
};

/// Tells the sums of all that is below the path, and its quotas.
struct Measure {
  static constexpr Traits kTraits{0, Changes::Nothing, Needs::RightToList, 17};
};

/// It is answered as Measure is.
struct Set {
  static constexpr Traits kTraits{5, Changes::Folders, Needs::Administrator, 17};
  FolderSettings settings;
  template <class V>
  void fields(V& v) {
    v("settings", settings);
  }
};

struct ListTrash {
  static constexpr Traits kTraits{1, Changes::Nothing, Needs::RightsOfEach, 17};
};

/// Undoes the last deletion at or below the path.
struct RestoreTrash {
  static constexpr Traits kTraits{6, Changes::Folders, Needs::RightsOfEach, 17};
  bool all = false;  // also undoes the earlier ones
  template <class V>
  void fields(V& v) {
    v("all", all);
  }
};

/// The same into another folder, which exists. Folders on the way to an entry are made there too.
struct RestoreTrashTo {
  static constexpr Traits kTraits{14, Changes::Folders, Needs::RightsOfEach, 18};
  bool all = false;
  std::string to = {};  // as FolderRequest::path
  template <class V>
  void fields(V& v) {
    v("all", all);
    v("to", to);
  }
};

/// Answers as such a restore would, with its first entries, and changes nothing. FolderReply::left stays 0.
struct PlanRestore {
  static constexpr Traits kTraits{12, Changes::Nothing, Needs::RightsOfEach, 18};
  bool all = false;
  std::optional<std::string> to = {};
  template <class V>
  void fields(V& v) {
    v("all", all);
    v("to", to);
  }
};

struct EmptyTrash {
  static constexpr Traits kTraits{7, Changes::Folders, Needs::RightsOfEach, 17};
};

struct ListVersions {
  static constexpr Traits kTraits{2, Changes::Nothing, Needs::RightsOfEach, 17};
};

struct RestoreVersion {
  static constexpr Traits kTraits{8, Changes::Folders, Needs::RightsOfEach, 17};
  std::uint64_t version = 0;  // 1 is the newest
  std::string snapshot = {};  // if one is named, its file is restored, and `version` is ignored
  template <class V>
  void fields(V& v) {
    v("version", version);
    v("snapshot", snapshot);
  }
};

/// Lists the snapshots that contain the folder, and those of the folders below it.
struct ListSnapshots {
  static constexpr Traits kTraits{3, Changes::Nothing, Needs::RightToList, 17};
};

struct CompareSnapshots {
  static constexpr Traits kTraits{4, Changes::Nothing, Needs::RightToList, 17};
  std::string earlier;
  std::string later = {};  // empty: the present
  template <class V>
  void fields(V& v) {
    v("earlier", earlier);
    v("later", later);
  }
};

struct CreateSnapshot {
  static constexpr Traits kTraits{9, Changes::Snapshots, Needs::Administrator, 17};
  std::string name;
  template <class V>
  void fields(V& v) {
    v("name", name);
  }
};

struct DeleteSnapshot {
  static constexpr Traits kTraits{10, Changes::Snapshots, Needs::Administrator, 17};
  std::string name;
  template <class V>
  void fields(V& v) {
    v("name", name);
  }
};

struct ScheduleSnapshots {
  static constexpr Traits kTraits{11, Changes::Snapshots, Needs::Administrator, 17};
  Schedule schedule;
  template <class V>
  void fields(V& v) {
    v("schedule", schedule);
  }
};

/// A hold that lasts longer stays as it is.
struct HoldSnapshot {
  static constexpr Traits kTraits{13, Changes::Snapshots, Needs::Administrator, 18};
  std::string name;
  std::int64_t length = 0;  // nanoseconds from now on
  template <class V>
  void fields(V& v) {
    v("name", name);
    v("length", length);
  }
};

}  // namespace folder_op

/// The order means nothing.
using FolderOperation = std::variant<folder_op::Measure, folder_op::Set, folder_op::ListTrash, folder_op::RestoreTrash,
                                     folder_op::EmptyTrash, folder_op::ListVersions, folder_op::RestoreVersion,
                                     folder_op::ListSnapshots, folder_op::CompareSnapshots, folder_op::CreateSnapshot,
                                     folder_op::DeleteSnapshot, folder_op::ScheduleSnapshots, folder_op::HoldSnapshot,
                                     folder_op::RestoreTrashTo, folder_op::PlanRestore>;

struct FolderRequest {
  static constexpr const char* kMethod = "fs.folder";
  static constexpr bool kMayChange = false;  // as far as sessions are concerned
  using Reply = FolderReply;

  CallHeader call;
  FolderOperation operation = folder_op::Measure();
  User user;              // root, unless it is named
  bool is_admin = false;  // root always is
  std::string client;     // as TrashEntry::client
  /// The user has got to this folder, and the path begins there. No symlink is followed, and no "..".
  InodeNumber top = kRootInode;
  std::string path;
  std::string after;  // FolderReply::next of the page before, if the answer comes in pages

  folder_op::Traits traits() const;
  bool only_reads() const { return traits().changes == folder_op::Changes::Nothing; }
  void fields(Packer& packer);
  void fields(Unpacker& unpacker);
};

/// A reply or a refusal travels as a packed MetaReply.
std::string pack_answer(const Result<FolderReply>& reply);
Result<FolderReply> unpack_answer(std::string_view packed);

}  // namespace mendfs::protocol
