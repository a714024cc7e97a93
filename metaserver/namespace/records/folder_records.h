// The sums and settings of directories, and the trash, as they are stored (docs/internals/disk-format.md, "State").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "env/loop.h"
#include "protocol/meta/folder.h"

namespace mendfs::metaserver {

/// The totals of all that is below a directory.
struct Sums {
  std::uint64_t bytes_low = 0;
  std::uint64_t bytes_high = 0;  // three sparse files can have more than 2^64 bytes
  std::uint64_t files = 0;
  std::uint64_t directories = 0;
  std::uint64_t owed = 0;  // files whose maker has not reported the size yet
  template <class V>
  void fields(V& v) {
    v("bytes_low", bytes_low);
    v("bytes_high", bytes_high);
    v("files", files);
    v("directories", directories);
    v("owed", owed);
  }

  std::uint64_t bytes() const { return bytes_high == 0 ? bytes_low : UINT64_MAX; }
  /// What a quota of files counts.
  std::uint64_t inodes() const { return files + directories; }
};

/// This is no part of the inode, or mounts would hear of each change below the root. A directory without one has the
/// defaults.
struct FolderRecord {
  InodeNumber parent = 0;  // in which it counts. 0: it is the root, has lost its name, or is not counted yet
  Sums sums;
  std::uint64_t quota_bytes = 0;  // 0: none
  std::uint64_t quota_files = 0;
  std::optional<std::int64_t> trash;  // nanoseconds; nothing: as its parent
  // These count the entries of the trash that had their names in this directory.
  std::uint64_t trash_count = 0;
  WallTime trash_until = 0;    // none of them is kept for longer
  std::uint64_t trash_id = 0;  // its own entry, once it is deleted
  /// Deleted directories that were restored as this one. Older snapshots know it by their numbers.
  std::vector<InodeNumber> former = {};
  template <class V>
  void fields(V& v) {
    v("parent", parent);
    v("sums", sums);
    v("quota_bytes", quota_bytes);
    v("quota_files", quota_files);
    v("trash", trash);
    v("trash_count", trash_count);
    v("trash_until", trash_until);
    v("trash_id", trash_id);
    v.since(18, "former", former);
  }
};

/// These three numbers are no inodes. Files that only the trash keeps count under them. The sizes of sparse files say
/// little about their space. Snapshot files are those whose bytes a snapshot had when they were deleted.
constexpr InodeNumber kTrashedFiles = UINT64_MAX;
constexpr InodeNumber kTrashedSparseFiles = UINT64_MAX - 1;
constexpr InodeNumber kTrashedSnapshotFiles = UINT64_MAX - 2;

/// Level 16 had no sums. CountNames goes through all names once, and the sums are those of the names it has passed.
struct CountedNames {
  std::string up_to;  // the key of the last one
  bool is_done = false;
  bool has_quotas = false;  // there has ever been one: else nobody looks for them
  template <class V>
  void fields(V& v) {
    v("up_to", up_to);
    v("is_done", is_done);
    v("has_quotas", has_quotas);
  }
};

/// A name that an inode has had.
struct TrashRecord {
  std::uint64_t id = 0;
  InodeNumber inode = 0;
  InodeNumber parent = 0;  // it has a name, or is in the trash for at least as long
  std::string name;
  bool is_directory = false;
  bool is_restored = false;  // a directory of which a copy is back: it stays for the entries that are left in it
  WallTime time = 0;
  WallTime until = 0;
  protocol::TrashReason reason = protocol::TrashReason::Deleted;
  protocol::Actor by;
  std::string client;
  bool is_set_as_parent = false;  // a directory that had the copies and the block size of its parent
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("inode", inode);
    v("parent", parent);
    v("name", name);
    v("is_directory", is_directory);
    v("is_restored", is_restored);
    v("time", time);
    v("until", until);
    v("reason", reason);
    v("by", by);
    v("client", client);
    v.since(18, "is_set_as_parent", is_set_as_parent);
  }
};

/// The entries of one name, the oldest first. Each directory has a list of its own.
struct TrashedName {
  std::vector<std::uint64_t> ids;
  template <class V>
  void fields(V& v) {
    v("ids", ids);
  }
};

/// Deleted entries leave tombstones in the store, which are slow to pass over. So the totals say where the live entries
/// begin.
struct TrashTotals {
  std::uint64_t count = 0;
  std::uint64_t last_id = 0;
  std::uint64_t first_id = 0;  // these two, if there is any entry
  WallTime first_end = 0;
  WallTime held_until = 0;  // for the metaservers of 1.0.0: they let nothing expire by its time before
  template <class V>
  void fields(V& v) {
    v("count", count);
    v("last_id", last_id);
    v("first_id", first_id);
    v("first_end", first_end);
    v("held_until", held_until);
  }
};

/// Why entries go before their time.
struct Shortage {
  std::optional<Slot> slot;  // a dataserver that needs the space; nothing: the trash has too many entries
  bool operator==(const Shortage&) const = default;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
  }
};

/// The last times that entries went before their time, the oldest first.
struct EarlyExpiries {
  struct Event {
    WallTime time = 0;  // all of the next minute is added to it
    Shortage shortage;
    protocol::Amount amount;
    template <class V>
    void fields(V& v) {
      v("time", time);
      v("shortage", shortage);
      v("amount", amount);
    }
  };
  std::vector<Event> events;
  WallTime incomplete_until = 0;  // when the newest entry that has ever gone so was made
  WallTime missed_until = 0;      // the last of them would have stayed so long; 0: not known
  template <class V>
  void fields(V& v) {
    v("events", events);
    v("incomplete_until", incomplete_until);
    v.since(18, "missed_until", missed_until);
  }
};

}  // namespace mendfs::metaserver
