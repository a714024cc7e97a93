// The pool of one setting: which rings it needs, and what part of the new files each of them gets
// (docs/decisions/0027-hosts-and-narrow-rings.md). Pure.
//
//   PoolDesign design(...);  design.consider(each ring of the setting);  design.grow() or shrink();  design.pool()
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <vector>

#include "metaserver/cluster/disk_use.h"
#include "metaserver/cluster/topology.h"
#include "metaserver/placement/plan_options.h"
#include "metaserver/placement/ring_weights.h"

namespace mendfs::metaserver {

/// Holds what the designs of all settings have in common. It keeps references to its arguments.
struct PoolGround {
  PoolGround(const PlanOptions& options_in, const RingState& ring_in, const RingWatch& watch_in);

  const PlanOptions& options;
  const RingState& ring;
  const RingWatch& watch;
  const Topology topology;
  const DiskUse disks;
  /// Nobody waits for these dataservers any more. They have no room for new files.
  std::set<Slot> gone;
  /// A person has said that these will not come back (RingLook::is_given_up()).
  std::set<Slot> given_up;
};

/// Returns the dataservers that new rings can be made of, whether or not they answer or have room.
std::vector<Slot> servers_for_new_rings(const RingState& ring);

class PoolDesign {
 public:
  /// Keeps a reference to `ground`.
  PoolDesign(const PoolGround& ground, const Redundancy& setting);

  /// Adds an existing ring that may take files. `weight` is its weight in the present pool.
  void consider(RingNumber number, std::uint32_t weight, bool is_empty);
  bool has_rings() const { return !rings_.empty(); }

  /// Adds rings until the pool reaches nearly all free space, or no further one helps. Afterwards there is one, if
  /// there are as many dataservers as copies. Returns whether any was added.
  bool grow();
  /// Leaves out the empty rings that are of no use, and all of them if half as many new ones do as well. Returns
  /// whether any was left out.
  bool shrink();
  SetPool pool() const;

 private:
  /// A ring with a flaw gets new files only if better ones have too little room. Its worst flaw counts.
  enum class Flaw {
    None,
    Grown,      // its ranges would become too large to move
    Blocked,    // writes wait for a holder
    Misshapen,  // too wide, or not as promised
    Crowded,    // its copies could lie further apart
  };
  struct Ring {
    RingNumber number = 0;  // 0: to be made
    Columns columns;
    std::uint32_t weight = 0;
    bool is_empty = true;
    double largest = 0;  // of its ranges
    Flaw flaw = Flaw::None;
  };

  Flaw flaw_of(const HolderList& list) const;
  Filling fill(Flaw worst) const;
  double lack(const Filling& filling) const;
  double add_while_it_helps(std::size_t added_columns_max);
  void add_first_ring();
  bool is_safe(const Columns& columns) const;

  const PoolGround& ground_;
  const Redundancy setting_;
  const std::optional<Columns> promised_;
  std::vector<double> room_;  // by slot, for new files
  std::vector<Slot> with_room_;
  Crowding tolerated_;
  double capacity_ = 0;  // bytes of files, if all disks were empty
  double writable_ = 0;  // bytes of files that fit now
  double grown_at_ = 0;  // bytes of a range
  std::vector<Ring> rings_;
};

}  // namespace mendfs::metaserver
