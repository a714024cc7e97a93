#include "metaserver/placement/pool_plan.h"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <set>
#include <utility>

#include "base/assert.h"
#include "metaserver/placement/ring_look.h"

namespace mendfs::metaserver {
namespace {

/// Pools are looked at again when the free space of a disk, or what is stored on it, has changed by one such step.
constexpr double kStepsOfADisk = 512;
/// Smaller changes of the weights, as a part of their sum, are not worth an entry of the log.
constexpr std::int64_t kWeightChangeMin = 32;
constexpr auto kShrinkPauseMin = std::chrono::seconds(1);
constexpr auto kShrinkPauseMax = std::chrono::hours(24);
/// The migration of a file leaves this part of each disk free. On large disks it leaves less than the reserve of the
/// trash, so that the migration of a small file purges nothing.
constexpr double kPartKeptByMigration = 1.0 / 32;
constexpr double kKeptByMigrationMax = 16e9;
/// On a large disk, the last free space is a small part of one step. This part of it is measured in finer steps.
constexpr double kPartInFineSteps = 1.0 / 32;

bool has_any_source(const HolderList& list, const PoolGround& ground) {
  return std::ranges::any_of(
      list.holders, [&](const Holder& holder) { return ground.watch.is_source(holder.slot, list, ground.ring); });
}

/// A range is stranded if only dataservers that were given up had all of it. So its list can never change, and they
/// cannot leave.
bool is_stranded(const HolderList& list, const PoolGround& ground) {
  const auto is_given_up = [&](const Holder& holder) { return ground.given_up.contains(holder.slot); };
  const auto is_awaited = [&](const Holder& holder) {
    return !is_given_up(holder) && !ground.watch.view(holder.slot).reachable;
  };
  return std::ranges::any_of(list.holders, is_given_up) && std::ranges::none_of(list.holders, is_awaited) &&
         !has_any_source(list, ground);
}

bool has_stranded_range(RingNumber number, const PoolGround& ground) {
  const HolderTable& lists = *ground.ring.lists;
  const Range first = range_at(0, number);
  for (const Range range : AllRanges(first, lists.column_count(first)))
    if (const HolderList* const list = lists.find(range); list != nullptr && is_stranded(*list, ground)) return true;
  return false;
}

PoolDesign design_of(const Redundancy& setting, const PoolState& state, const PoolGround& ground) {
  PoolDesign design(ground, setting);
  const PoolRecord* const pool = state.pool_of(setting);
  std::map<RingNumber, std::uint32_t> weights;
  if (pool != nullptr)
    for (const PoolRecord::Ring& ring : pool->rings) weights[ring.number] = ring.weight;
  for (const auto& [record, use] : state.rings) {
    if (!record.takes_files() || record.setting() != setting) continue;
    const bool is_empty = use.files == 0;
    const bool was_left_out = is_empty && pool != nullptr && !weights.contains(record.number);
    if (was_left_out || (is_empty && has_stranded_range(record.number, ground))) continue;
    design.consider(record.number, weights[record.number], is_empty);
  }
  return design;
}

bool is_worth_logging(const SetPool& next, const PoolRecord* present) {
  if (present == nullptr) return !next.kept.empty() || !next.added.empty();
  MENDFS_ASSERT(next.setting == present->setting);
  if (!next.added.empty() || next.kept.size() != present->rings.size()) return true;
  std::int64_t sum = 0;
  std::int64_t change = 0;
  for (std::size_t i = 0; i < next.kept.size(); ++i) {
    const PoolRecord::Ring& was = present->rings[i];
    if (was.number != next.kept[i].number || (was.weight > 0 && next.kept[i].weight == 0)) return true;
    sum += next.kept[i].weight;
    change += std::abs(std::int64_t{next.kept[i].weight} - was.weight);
  }
  return change * kWeightChangeMin > sum;
}

/// While a dataserver is away, the lists do not show what the pool will reach afterwards.
bool is_calm(const PoolGround& ground) {
  const auto is_well = [&](Slot slot) {
    return ground.watch.view(slot).reachable && ground.ring.slots[slot].confirmed_term != 0;
  };
  const auto is_full_length = [](const auto& known) { return known.second.holders.size() >= known.second.copy_count; };
  return std::ranges::all_of(ground.disks.members(), is_well) &&
         std::ranges::all_of(ground.ring.lists->lists(), is_full_length);
}

/// Finds the dataservers that have been away for twice `replace_after`, so others have had time to take their ranges.
std::set<Slot> find_gone(const PoolGround& ground, Time now) {
  std::set<Slot> gone;
  for (Slot slot = 0; slot < ground.ring.slots.size(); ++slot) {
    const SlotView& view = ground.watch.view(slot);
    const bool is_away = !ground.ring.cluster.addresses[slot].empty() && !view.reachable;
    if (is_away && now >= view.since + 2 * ground.options.replace_after) gone.insert(slot);
  }
  return gone;
}

std::set<Slot> find_given_up(const PoolGround& ground, Time now) {
  std::set<Slot> given_up;
  if (ground.ring.leaving.empty()) return given_up;
  const Trust trust(ground.options);
  const RingLook look(ground.options, trust, ground.ring, ground.watch, now);
  for (const auto& [slot, leaving] : ground.ring.leaving)
    if (look.is_given_up(slot)) given_up.insert(slot);
  return given_up;
}

/// A cluster that cannot be repaired may never become calm again. New files need rings all the same.
bool are_only_gone_ones_away(const PoolGround& ground) {
  for (const Slot slot : servers_for_new_rings(ground.ring))
    if (!ground.watch.view(slot).reachable && !ground.gone.contains(slot)) return false;
  return !ground.gone.empty();
}

/// Returns the rings of the pool that take new files.
PoolRecord open_rings(PoolRecord pool) {
  if (std::ranges::any_of(pool.rings, [](const PoolRecord::Ring& ring) { return ring.weight > 0; }))
    std::erase_if(pool.rings, [](const PoolRecord::Ring& ring) { return ring.weight == 0; });
  return pool;
}

/// Returns the room that a migrated file needs on each dataserver of the ring, or nothing if the ring lacks a list.
std::optional<std::map<Slot, RoomWanted>> room_needed(RingNumber number, const Redundancy& setting,
                                                      const HolderTable& lists, const DiskUse& disks,
                                                      std::uint64_t bytes) {
  const double on_disk = static_cast<double>(bytes) * (1 + static_cast<double>(sizeof(Digest)) / setting.block_size);
  const Range first = range_at(0, number);
  const std::uint32_t column_count = lists.column_count(first);
  std::map<Slot, RoomWanted> needed;
  for (const Range range : AllRanges(first, column_count)) {
    const HolderList* const list = lists.find(range);
    if (list == nullptr) return std::nullopt;
    for (const Holder& holder : list->holders) needed[holder.slot].bytes += on_disk / column_count;
  }
  for (auto& [slot, room] : needed)
    room.part_kept = std::min(kPartKeptByMigration, kKeptByMigrationMax / disks.size(slot));
  return needed;
}

double total_lack(const std::map<Slot, RoomWanted>& needed, const DiskUse& disks) {
  double sum = 0;
  for (const auto& [slot, room] : needed)
    sum += std::max(disks.size(slot) * room.part_kept + room.bytes - disks.free(slot), 0.0);
  return sum;
}

std::vector<std::uint64_t> digest_of(const PoolState& state, const PoolGround& ground) {
  std::vector<std::uint64_t> digest{ground.ring.lists->newest(), state.pools.size(), ground.gone.size(),
                                    ground.given_up.size()};
  const DiskUse& disks = ground.disks;
  for (const Slot slot : disks.members()) {
    const auto steps = [&](double bytes) {
      return static_cast<std::uint64_t>(bytes / disks.size(slot) * kStepsOfADisk);
    };
    const SlotRecord& record = ground.ring.slots[slot];
    digest.insert(digest.end(), {slot, steps(disks.free(slot)), steps(disks.used(slot)), record.confirmed_term,
                                 ground.watch.view(slot).reachable, ground.topology.host(slot),
                                 ground.topology.rack(slot), record.location.is_volatile, record.generation.low});
    const double scale = disks.capped(slot, 1);
    digest.push_back(steps(std::min(disks.free(slot) / scale, disks.size(slot) * kPartInFineSteps)));
  }
  for (const auto& [record, use] : state.rings) digest.insert(digest.end(), {use.files == 0, use.directories == 0});
  return digest;
}

/// Bytes that no inode names may be those of files that a restore has forgotten. The end of a ring never deletes them,
/// unless only dataservers that were given up know of them.
bool stores_nothing(const RingRecord& record, const PoolGround& ground) {
  const HolderTable& lists = *ground.ring.lists;
  const Range first = range_at(0, record.number);
  for (const Range range : AllRanges(first, lists.column_count(first))) {
    const HolderList* const list = lists.find(range);
    if (list == nullptr || (!has_any_source(*list, ground) && !is_stranded(*list, ground))) return false;
    for (const Holder& holder : list->holders) {
      const auto& last = ground.watch.view(holder.slot).last;
      const auto has_bytes = [range](const auto& held) { return held.range == range && held.bytes > 0; };
      if (last && !ground.given_up.contains(holder.slot) && std::ranges::any_of(last->ranges, has_bytes)) return false;
    }
  }
  return true;
}

}  // namespace

Result<PoolState> PoolState::read(Namespace& names) {
  PoolState state;
  MENDFS_TRY(std::vector<RingRecord> records, names.rings());
  state.rings.reserve(records.size());
  for (RingRecord& record : records) {
    MENDFS_TRY(const RingUse use, names.ring_use(record.number));
    state.rings.push_back({std::move(record), use});
  }
  MENDFS_TRY(state.pools, names.pools());
  MENDFS_TRY(const RestoreRecord restore, names.last_restore());
  state.restored_in = restore.epoch;
  return state;
}

const PoolRecord* PoolState::pool_of(const Redundancy& setting) const {
  const auto found = std::ranges::find(pools, setting, &PoolRecord::setting);
  return found == pools.end() ? nullptr : &*found;
}

std::vector<Redundancy> PoolState::settings() const {
  std::vector<Redundancy> found;
  for (const auto& [record, use] : rings) {
    if (use.directories > 0 && !std::ranges::contains(found, record.setting())) found.push_back(record.setting());
  }
  return found;
}

std::vector<NewRing> first_pool(const PlanOptions& options, const Redundancy& setting,
                                const std::vector<protocol::ReserveReply>& servers) {
  RingState ring;
  ring.lists = std::make_shared<const HolderTable>();
  RingWatch watch(servers.size(), Time{});
  for (Slot slot = 0; slot < servers.size(); ++slot) {
    ring.cluster.addresses.emplace_back("there");
    SlotRecord& record = ring.slots.emplace_back();
    record.confirmed_term = 1;
    record.location = servers[slot].location;
    protocol::HeartbeatReply reply;
    reply.total_bytes = servers[slot].total_bytes;
    reply.free_bytes = servers[slot].free_bytes;
    reply.disk_id = servers[slot].disk_id;
    watch.heard(slot, std::move(reply), Time{});
  }
  const PoolGround ground(options, ring, watch);
  PoolDesign design(ground, setting);
  (void)design.grow();
  MENDFS_ASSERT(design.has_rings() || servers.size() < setting.copy_count);
  return design.pool().added;
}

std::optional<RingNumber> ring_with_room(const PoolRecord& pool, const HolderTable& lists, const DiskUse& disks,
                                         InodeNumber inode, std::uint64_t bytes) {
  PoolRecord open = open_rings(pool);
  std::erase_if(open.rings, [&](const PoolRecord::Ring& ring) {
    if (bytes == 0) return false;
    const auto needed = room_needed(ring.number, pool.setting, lists, disks, bytes);
    return !needed || total_lack(*needed, disks) > 0;
  });
  if (open.rings.empty()) return std::nullopt;
  return open.ring_for(inode);
}

RoomRequests room_to_migrate(const PoolRecord& pool, const HolderTable& lists, const DiskUse& disks,
                             std::uint64_t bytes) {
  std::optional<std::map<Slot, RoomWanted>> nearest;
  const PoolRecord open = open_rings(pool);
  for (const PoolRecord::Ring& ring : open.rings) {
    auto needed = room_needed(ring.number, pool.setting, lists, disks, bytes);
    if (needed && (!nearest || total_lack(*needed, disks) < total_lack(*nearest, disks))) nearest = std::move(needed);
  }
  if (!nearest) return {};
  // Users go on writing between the purge and the next attempt.
  for (auto& [slot, room] : *nearest) room.bytes += std::min(room.bytes / 8, kKeptByMigrationMax / 2);
  return {nearest->begin(), nearest->end()};
}

std::vector<Command::Body> PoolPlan::next(const PoolState& state, const RingState& ring, const RingWatch& watch,
                                          Time now) {
  PoolGround ground(options_, ring, watch);
  ground.gone = find_gone(ground, now);
  ground.given_up = find_given_up(ground, now);
  std::vector<Command::Body> commands;
  const auto was_called = [&](Slot slot) { return watch.view(slot).was_called(); };
  if (!std::ranges::all_of(ground.disks.members(), was_called)) return commands;
  if (members_ != ground.disks.members()) shrink_pause_ = {};
  members_ = ground.disks.members();
  const bool may_shrink = now >= shrunk_at_ + shrink_pause_;
  std::vector<std::uint64_t> digest = digest_of(state, ground);
  digest.push_back(may_shrink ? 1 : 0);
  if (digest != settled_) {
    const bool may_change_rings = is_calm(ground);
    const bool may_grow = may_change_rings || are_only_gone_ones_away(ground);
    const std::vector<Redundancy> settings = state.settings();
    for (const Redundancy& setting : settings) {
      PoolDesign design = design_of(setting, state, ground);
      const bool has_grown = (may_grow || !design.has_rings()) && design.grow();
      if (may_change_rings && may_shrink && !has_grown && design.shrink()) {
        shrunk_at_ = now;
        shrink_pause_ = std::clamp<Duration>(2 * shrink_pause_, kShrinkPauseMin, kShrinkPauseMax);
      }
      if (SetPool pool = design.pool(); is_worth_logging(pool, state.pool_of(setting)))
        commands.emplace_back(std::move(pool));
    }
    for (const PoolRecord& pool : state.pools)
      if (!std::ranges::contains(settings, pool.setting))
        commands.emplace_back(SetPool{.setting = pool.setting, .kept = {}, .added = {}});
    settled_ = commands.empty() ? std::move(digest) : std::vector<std::uint64_t>();
  }
  if (!commands.empty()) return commands;
  if (EndRings ends = find_ends(state, ground, now); !ends.rings.empty()) commands.emplace_back(std::move(ends));
  return commands;
}

std::optional<SetPool> PoolPlan::grow_now(const Redundancy& setting, const PoolState& state, const RingState& ring,
                                          const RingWatch& watch) const {
  const PoolGround ground(options_, ring, watch);
  PoolDesign design = design_of(setting, state, ground);
  (void)design.grow();
  SetPool pool = design.pool();
  if (!is_worth_logging(pool, state.pool_of(setting))) return std::nullopt;
  return pool;
}

EndRings PoolPlan::find_ends(const PoolState& state, const PoolGround& ground, Time now) {
  EndRings ends;
  std::map<RingNumber, Time> unused;
  for (const auto& [record, use] : state.rings) {
    if (record.has_ended || use.files > 0) continue;
    // A newer checkpoint may know files in it that store no byte. Its restore would take them for deleted.
    if (record.number >> kEpochShift < state.restored_in) continue;
    const PoolRecord* const pool = state.pool_of(record.setting());
    if ((pool != nullptr && pool->has(record.number)) || !stores_nothing(record, ground)) continue;
    const Time since = unused[record.number] = unused_since_.try_emplace(record.number, now).first->second;
    if (now >= since + options_.end_after) ends.rings.push_back(record.number);
  }
  unused_since_ = std::move(unused);
  return ends;
}

}  // namespace mendfs::metaserver
