// Inodes, names and counters as they are stored (docs/internals/disk-format.md, "State").
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "block/types.h"
#include "metaserver/namespace/records/cover.h"
#include "metaserver/namespace/records/layering.h"
#include "protocol/block/ring_data.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {

/// Of the layout of keys. A new field needs a level (protocol/common/fields.h), and leaves this as it is.
constexpr std::uint32_t kStateVersion = 2;

/// What the next numbers are made from, and what is counted rather than looked for.
struct Counters {
  std::uint64_t epoch = 0;
  std::uint64_t inodes_made = 0;  // in this epoch
  std::uint64_t terms_made = 0;   // in this epoch
  InodeNumber inode_high = 0;
  std::uint64_t inode_count = 0;
  std::uint64_t session_count = 0;  // open ones
  std::uint64_t fence_last = 0;
  Level level = kFirstLevel;  // the filesystem's: older programs cannot serve this state
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("inodes_made", inodes_made);
    v("terms_made", terms_made);
    v("inode_high", inode_high);
    v("inode_count", inode_count);
    v("session_count", session_count);
    v("fence_last", fence_last);
    v.since(17, "level", level);
  }
};

/// The purpose for which an inode was made. It never changes.
enum class InodeKind : std::uint8_t {
  /// This is a user's file, directory or other inode, with or without a name. A frozen copy is ordinary too, because it
  /// is kept, restored and deleted exactly as a deleted file is.
  Ordinary,
  /// This is a layer or a note (layering.h). Mounts and dataservers recognise both by protocol::kIsLayer in the mode.
  Layer,
  /// A migration copies the bytes of a file into this inode (MakeCopy).
  MigrationCopy,
  kMax = MigrationCopy,
};

struct InodeRecord {
  protocol::Attributes attributes;
  InodeKind kind = InodeKind::Ordinary;
  bool deleting = false;  // its blocks are going: gone for everybody but the deletion queue
  // A directory keeps these when it loses its name, and the root's parent is the root. Of others: tables/parents.h.
  InodeNumber parent = 0;
  std::string name;               // in its parent
  std::uint64_t trash_count = 0;  // entries of the trash that keep it
  // Directories only.
  std::uint64_t entry_count = 0;  // without "." and ".."
  // Symlinks only.
  std::string symlink_target;
  // Files only.
  std::vector<SessionId> writers;         // sessions that have it open for writing
  std::optional<std::uint64_t> recovery;  // a writer died with it open: the fence to wait for, 0 for none
  std::uint32_t xattr_count = 0;
  std::uint32_t xattr_bytes = 0;  // names and values
  DataPlace moved_to = {};        // its bytes are going because those of a file were moved there
  Layering layering = {};
  InSnapshots snapshots = {};
  std::optional<protocol::Truncate> untold_truncate = {};  // until AcknowledgeCuts
  template <class V>
  void fields(V& v) {
    attributes.first_fields(v);
    v("deleting", deleting);
    v("parent", parent);
    v("name", name);
    v("entry_count", entry_count);
    v("symlink_target", symlink_target);
    v("writers", writers);
    v("recovery", recovery);
    v("xattr_count", xattr_count);
    v("xattr_bytes", xattr_bytes);
    v.since(17, "content_change", attributes.content_change);
    v.since(17, "mtime_set_at", attributes.mtime_set_at);
    v.since(17, "trash_count", trash_count);
    bool is_layered = !(layering == Layering()) || attributes.merge_cuts != 0;
    v.since(17, "is_layered", is_layered);
    if (is_layered) {
      v.since(17, "layering", layering);
      v.since(17, "merge_cuts", attributes.merge_cuts);
    }
    bool knows_snapshots = !(snapshots == InSnapshots());
    v.since(17, "knows_snapshots", knows_snapshots);
    if (knows_snapshots) v.since(17, "snapshots", snapshots);
    v.since(18, "untold_truncate", untold_truncate);
    attributes.inherited.fields(v);
    v.since(19, "kind", kind);
    v.tail("moved_data", attributes.moved_data);
    v.tail("moved_to", moved_to);
    if constexpr (std::is_same_v<V, Unpacker>) {
      if (v.level() < 19) kind = kind_of_old_record();
    }
  }

  InodeNumber inode() const { return attributes.inode; }
  bool is_directory() const { return S_ISDIR(attributes.mode); }
  bool is_file() const { return S_ISREG(attributes.mode); }
  bool is_layer() const { return kind == InodeKind::Layer; }
  bool is_orphan() const { return attributes.link_count == 0; }

  // Old logs are replayed with these two functions, so their results must never change.
  bool is_orphan_without_rights() const {
    constexpr std::uint32_t kAllRights = 07777;
    return is_orphan() && trash_count == 0 && !snapshots.may_have_their_bytes() &&
           !protocol::is_layer(attributes.mode) && (attributes.mode & kAllRights) == 0;
  }
  /// Records before level 19 store no kind. A user's file has an atime from the start, and a copy never gets one.
  InodeKind kind_of_old_record() const {
    if (protocol::is_layer(attributes.mode)) return InodeKind::Layer;
    return is_orphan_without_rights() && attributes.atime == 0 ? InodeKind::MigrationCopy : InodeKind::Ordinary;
  }
};

struct DentryRecord {
  InodeNumber inode = 0;
  SnapshotId born = 0;  // only later snapshots have this name
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v.since(17, "born", born);
  }
};

}  // namespace mendfs::metaserver
