// Snapshots, and what is saved for them, as they are stored (docs/internals/disk-format.md, "State").
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "env/loop.h"
#include "metaserver/namespace/records/cover.h"
#include "metaserver/namespace/records/hold.h"
#include "metaserver/namespace/records/inode_record.h"
#include "protocol/meta/folder.h"
#include "protocol/meta/xattr.h"

namespace mendfs::metaserver {

struct SnapshotTotals {
  std::uint64_t count = 0;  // in any state
  SnapshotId newest = 0;
  SnapshotId newest_freeze = 0;  // as in MetaReply
  std::uint64_t changes = 0;     // how often one was shown or hidden
  WallTime changed_at = 0;
  template <class V>
  void fields(V& v) {
    v("count", count);
    v("newest", newest);
    v("newest_freeze", newest_freeze);
    v("changes", changes);
    v("changed_at", changed_at);
  }
};

enum class SnapshotState : std::uint8_t {
  Pending,   // its moment is fixed, but its bytes may still change or be lost
  Shown,     // in ".snap"
  Hidden,    // deleted, and still kept: a mount may not have heard of it, nor the dataservers
  Released,  // what only it has is being freed
  kMax = Released,
};

struct SnapshotRecord {
  SnapshotId id = 0;  // also a nameless inode, by whose deletion dataservers know that the snapshot is gone
  InodeNumber folder = 0;
  std::string name;
  WallTime time = 0;
  bool is_scheduled = false;
  protocol::Amount amount;
  SnapshotState state = SnapshotState::Pending;
  std::vector<InodeNumber> unsettled;  // Pending: the frozen copies of files that were open for writing
  std::uint64_t slot = 0;              // Shown: a part of the inode numbers in it
  std::string freed_up_to;             // Released
  bool are_changes_marked = false;     // all that came after it (tables/change_marks.h)
  Hold hold = {};
  bool is_deleted() const { return state >= SnapshotState::Hidden; }
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("folder", folder);
    v("name", name);
    v("time", time);
    v("is_scheduled", is_scheduled);
    v("amount", amount);
    v("state", state);
    v("unsettled", unsettled);
    v("slot", slot);
    v("freed_up_to", freed_up_to);
    v.since(18, "are_changes_marked", are_changes_marked);
    v.since(18, "hold", hold);
  }
};

/// What a directory knows of snapshots. One without this record has the defaults.
struct FolderSnapshots {
  std::vector<SnapshotId> ids;  // its own, until they are released; in their order
  bool has_had_any = false;     // only 1.0.0 reads it
  SnapshotId moved_at = 0;      // only later snapshots of the directories above it have it there
  Cover carried;                // these have it where it was before
  template <class V>
  void fields(V& v) {
    v("ids", ids);
    v("has_had_any", has_had_any);
    v("moved_at", moved_at);
    v("carried", carried);
  }
};

/// What a key had before it changed. Its own key ends with the id of the snapshot that was the newest then.
struct SavedRecord {
  SnapshotId since = 0;  // it is for the snapshots after this one
  Cover cover;           // it is kept for these
  std::string value;     // a packed SavedInode, DentryRecord or SavedBytes
  template <class V>
  void fields(V& v) {
    v("since", since);
    v("cover", cover);
    v("value", value);
  }
};

using NamedValue = protocol::Xattr;

struct SavedInode {
  std::string record;  // a packed InodeRecord. Where that has its bytes says nothing
  std::vector<NamedValue> xattrs;
  template <class V>
  void fields(V& v) {
    v("record", record);
    v("xattrs", xattrs);
  }
};

/// The bytes of a file, as snapshots have them. Not stored.
struct SavedFile {
  std::string key;
  InodeNumber file = 0;
  InodeNumber holder = 0;
  std::vector<SnapshotId> snapshots;
};

struct SavedBytes {
  InodeNumber holder = 0;  // InSnapshots::is_held
  SnapshotId open_in = 0;  // the file was open for writing when this one was taken: size and mtime are the holder's
  template <class V>
  void fields(V& v) {
    v("holder", holder);
    v("open_in", open_in);
  }
};

}  // namespace mendfs::metaserver
