// Inodes, names and counters as they are stored (docs/internals/disk-format.md, "State").
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>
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

struct InodeRecord {
  protocol::Attributes attributes;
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
    v.since(18, "audit", attributes.audit);
    v.tail("moved_data", attributes.moved_data);
    v.tail("moved_to", moved_to);
  }

  InodeNumber inode() const { return attributes.inode; }
  bool is_directory() const { return S_ISDIR(attributes.mode); }
  bool is_file() const { return S_ISREG(attributes.mode); }
  bool is_layer() const { return protocol::is_layer(attributes.mode); }
  bool is_orphan() const { return attributes.link_count == 0; }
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
