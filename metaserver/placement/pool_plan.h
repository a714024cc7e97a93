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
    RingUse use;
  };
  std::vector<Ring> rings;
  std::vector<PoolRecord> pools;
  /// The last epoch in which old metadata was accepted. Rings of earlier ones may have files that are not counted.
  std::uint64_t restored_in = 0;

  /// Requires: Namespace::are_inodes_counted().
  static Result<PoolState> read(Namespace& names);
  /// Returns nullptr if the setting has no pool.
  const PoolRecord* pool_of(const Redundancy& setting) const;
  /// Returns the settings that directories have.
  std::vector<Redundancy> settings() const;
};

/// Returns the rings with which a new filesystem begins. `servers` has what each dataserver has said of itself, by
/// slot.
std::vector<NewRing> first_pool(const PlanOptions& options, const Redundancy& setting,
                                const std::vector<protocol::ReserveReply>& servers);

/// Chooses by weight a ring of the pool whose disks have room for a file of this size. Returns nothing if there is
/// none.
std::optional<RingNumber> ring_with_room(const PoolRecord& pool, const HolderTable& lists, const DiskUse& disks,
                                         InodeNumber inode, std::uint64_t bytes);
/// Returns the room that a file of this size needs on the dataservers of the ring that is nearest to having it.
RoomRequests room_to_migrate(const PoolRecord& pool, const HolderTable& lists, const DiskUse& disks,
                             std::uint64_t bytes);

class PoolPlan {
 public:
  explicit PoolPlan(const PlanOptions& options) : options_(options) {}

  /// Call it about every second, and again after its commands were applied. It is cheap while nothing changes.
  std::vector<Command::Body> next(const PoolState& state, const RingState& ring, const RingWatch& watch, Time now);
  /// Adds rings even while dataservers are away, for a person who waits. Returns nothing if the pool stays as it is.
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
