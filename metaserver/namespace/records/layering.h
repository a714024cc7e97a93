// How an inode takes part in layers (docs/decisions/0030-layers.md).
//
// A layer is a file without a name that has the mark kIsLayer. So its cuts are told, its bytes are deleted and its ring
// is kept as those of any file. Others name it by its inode number, which is not its data number: a merge gives it
// another one of those, and changes nobody who lies on it.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "block/types.h"
#include "metaserver/namespace/records/state.h"
#include "protocol/block/data.h"

namespace mendfs::metaserver {

struct Layering {
  InodeNumber below = 0;           // the layer on which it lies; 0: none
  std::uint64_t limit = kEndless;  // as Layer::limit of that one; never 0
  /// Its top is empty, and dataservers may not know of it: ThawFile comes before a write.
  bool is_frozen = false;
  bool was_appended = false;  // of a frozen copy that is not settled: as in DeadWritersFile
  // A layer notes how many inodes lie on it, and the XOR of their numbers. So the last one is known.
  std::uint64_t references = 0;
  InodeNumber referrers = 0;
  /// When an inode is being deleted, dataservers record this first (protocol::records_of). Only then does it give its
  /// reference back. So nothing becomes of a layer that a restored checkpoint could not follow.
  std::optional<protocol::FileRef> news = std::nullopt;

  bool operator==(const Layering&) const = default;
  template <class V>
  void fields(V& v) {
    v("below", below);
    v("limit", limit);
    v("is_frozen", is_frozen);
    v("was_appended", was_appended);
    v("references", references);
    v("referrers", referrers);
    v("news", news);
  }
};

/// A file or a layer through which everybody sees another layer.
struct LayerStack {
  protocol::FileRef whole;
  std::uint32_t depth = 0;  // of that other layer, as in FileRef::number_of()
};

struct InodeRecord;

/// Sets Attributes::below, which is not stored. Costs nothing without layers.
Result<void> resolve_layers(State& state, InodeRecord& record);

}  // namespace mendfs::metaserver
