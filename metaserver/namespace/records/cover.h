// Which snapshots have something (docs/decisions/0032-snapshots.md). The id of a snapshot is drawn from the inode
// numbers, so a later one has a greater id, and none has an inode whose number is greater.
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"

namespace mendfs::metaserver {

using SnapshotId = InodeNumber;

/// The snapshots of a folder whose ids are above `after`, and not above `until`.
struct SnapshotSpan {
  InodeNumber folder = 0;
  SnapshotId after = 0;
  SnapshotId until = 0;
  bool operator==(const SnapshotSpan&) const = default;
  template <class V>
  void fields(V& v) {
    v("folder", folder);
    v("after", after);
    v("until", until);
  }
};
using Cover = std::vector<SnapshotSpan>;

/// A part of an inode's record.
struct InSnapshots {
  SnapshotId saved_at = 0;  // later snapshots see the record as it is
  SnapshotId bytes_at = 0;  // and these the bytes as they are
  Cover sharing;            // they see an older record, and still the present bytes
  bool is_held = false;     // it has no name, and is kept for its bytes
  bool may_have_their_bytes() const { return is_held || !sharing.empty(); }
  bool operator==(const InSnapshots&) const = default;
  template <class V>
  void fields(V& v) {
    v("saved_at", saved_at);
    v("bytes_at", bytes_at);
    v("sharing", sharing);
    v("is_held", is_held);
  }
};

}  // namespace mendfs::metaserver
