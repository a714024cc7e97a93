// Keeps a pool for each setting that some directory has, and ends the rings that nobody needs. Pure: the state, the
// heartbeats and the time go in, commands come out.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "metaserver/namespace/namespace.h"
#include "metaserver/placement/pool_design.h"

namespace mendfs::metaserver {

/// The rings as the namespace has them.
struct PoolState {
  struct Ring {
    RingRecord record;
    std::optional<RingUse> use;  // nothing: the inodes are not counted yet
  };
  std::vector<Ring> rings;
  std::vector<PoolRecord> pools;
  /// The last epoch in which old metadata was accepted. Rings of earlier ones may have files that are not counted.
  std::uint64_t restored_in = 0;

  static Result<PoolState> read(Namespace& names);
  bool is_counted() const { return rings.empty() || rings.front().use.has_value(); }
  /// Nullptr: it has none.
  const PoolRecord* pool_of(const Redundancy& setting) const;
  /// Those that directories have, or may have.
  std::vector<Redundancy> settings() const;
};

/// What a new filesystem begins with. `servers`: what each has said of itself, by slot.
std::vector<NewRing> first_pool(const PlanOptions& options, const Redundancy& setting,
                                const std::vector<protocol::ReserveReply>& servers);

/// A ring of the pool whose disks have room for a file of so many bytes, by weight. Nothing: there is none.
std::optional<RingNumber> ring_with_room(const PoolRecord& pool, const HolderTable& lists, const DiskUse& disks,
                                         InodeNumber inode, std::uint64_t bytes);

class PoolPlan {
 public:
  explicit PoolPlan(const PlanOptions& options) : options_(options) {}

  /// Called about every second, and again after its commands were applied. Cheap while nothing changes.
  std::vector<Command::Body> next(const PoolState& state, const RingState& ring, const RingWatch& watch, Time now);
  /// A person waits for it: rings are added even while dataservers are away. Nothing: the pool stays.
  std::optional<SetPool> grow_now(const Redundancy& setting, const PoolState& state, const RingState& ring,
                                  const RingWatch& watch) const;

 private:
  EndRings find_ends(const PoolState& state, const PoolGround& ground, Time now);

  const PlanOptions options_;
  std::vector<std::uint64_t> settled_;  // a digest of what was looked at last, if nothing was to be done then
  std::map<RingNumber, Time> unused_since_;
  // Free space that comes and goes would have rings made and ended for ever. So each shrink waits twice as long as the
  // one before, until dataservers come or go.
  std::vector<Slot> members_;
  Duration shrink_pause_{};
  Time shrunk_at_{};
};

}  // namespace mendfs::metaserver
