// The commands about layers (command.h, docs/decisions/0030-layers.md).
#pragma once

#include <cstdint>

#include "block/types.h"
#include "metaserver/namespace/records/command_traits.h"

namespace mendfs::metaserver {

/// Before a frozen file is opened for writing: the layer below it is sealed, and its top may be written. A file
/// whose bytes a snapshot has is frozen for that first.
struct ThawFile {
  static constexpr CommandTraits kTraits{65, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber inode = 0;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
  }
};

/// The bytes of a frozen copy of an open file are on all holders and change no more. This is its size.
struct SettleCopy {
  static constexpr CommandTraits kTraits{66, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber inode = 0;
  std::uint64_t size = 0;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("size", size);
  }
};

/// What is to become of a layer on which one inode lies at most.
enum class LayerStep : std::uint8_t {
  Wait,
  Leave,     // nothing: it leaves the queue
  Delete,    // nobody lies on it
  Collapse,  // a file with an empty top takes it as its top
  Merge,     // it and the layer above it become one. A file's top is frozen for that
  kMax = Merge,
};

/// Takes that step. It fails with Stale if another one is due by now. The reply to a Merge is the EndMerge for it.
struct TidyLayer {
  static constexpr CommandTraits kTraits{67, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber layer = 0;
  LayerStep step = LayerStep::Wait;
  template <class V>
  void fields(V& v) {
    v("layer", layer);
    v("step", step);
  }
};

/// `lower` has all bytes of `upper`, durably. Each merge gives the lower layer a new inode number. So an earlier one
/// can neither write to it nor end.
struct EndMerge {
  static constexpr CommandTraits kTraits{68, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber upper = 0;
  InodeNumber lower = 0;
  bool is_upwards = false;  // instead, `upper` has all that shows of `lower`
  template <class V>
  void fields(V& v) {
    v("upper", upper);
    v("lower", lower);
    v.since(18, "is_upwards", is_upwards);
  }
};

}  // namespace mendfs::metaserver
