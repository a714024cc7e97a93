// The commands about the rings in which new files are made (command.h,
// docs/decisions/0027-hosts-and-narrow-rings.md).
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"
#include "metaserver/namespace/records/command_traits.h"
#include "metaserver/namespace/records/ring_record.h"

namespace mendfs::metaserver {

/// The holders of each column, with the primary first.
using Columns = std::vector<std::vector<Slot>>;

/// A ring to be made, and its weight in the pool.
struct NewRing {
  Columns columns;
  std::uint32_t weight = 0;
  template <class V>
  void fields(V& v) {
    v("columns", columns);
    v("weight", weight);
  }
};

/// New files of this setting are made in these rings from now on. With none, the setting has no pool any more.
struct SetPool {
  static constexpr CommandTraits kTraits{56, 17, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Redundancy setting;
  std::vector<PoolRecord::Ring> kept;
  std::vector<NewRing> added;
  template <class V>
  void fields(V& v) {
    v("setting", setting);
    v("kept", kept);
    v("added", added);
  }
  void adjust(CommandTraits& traits) const {
    if (added.empty()) traits.affects = Affects::Files;
  }
};

/// Nobody holds the ranges of these rings any more. All or none: Refused if one has a file or is in a pool, or if the
/// inodes are not counted yet.
struct EndRings {
  static constexpr CommandTraits kTraits{57, 17, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  std::vector<RingNumber> rings;
  template <class V>
  void fields(V& v) {
    v("rings", rings);
  }
};

/// Adds the next inodes to the counts of their rings (tables/ring_use.h).
struct CountInodes {
  static constexpr CommandTraits kTraits{58, 17, Affects::Files, Announce::Later, Quotas::Ignored, Special::None};
  std::uint32_t count_max = 0;
  template <class V>
  void fields(V& v) {
    v("count_max", count_max);
  }
};

}  // namespace mendfs::metaserver
