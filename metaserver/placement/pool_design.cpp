#include "metaserver/placement/pool_design.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "metaserver/placement/ring_design.h"

namespace mendfs::metaserver {
namespace {

/// The last part of a disk is left for files that grow, as long as other disks have room.
constexpr double kPartForGrowth = 1.0 / 64;
/// A range of this part of a disk still finds room when a dataserver dies.
constexpr double kGrownAtPart = 1.0 / 12;
/// No ring is added to a setting that has so many copies of ranges for each dataserver.
constexpr std::size_t kCopiesPerServerMax = 48;
/// Rings are added if the free space that none of them reaches exceeds this part of the capacity.
constexpr double kPartUnreachedMax = 0.03;
/// New rings are kept only if they gain this much. Several are tried, since a few together may help where one does not.
constexpr double kGainMin = 0.005;
constexpr std::size_t kTriesMax = 6;
/// A dataserver with less than this part of the mean room needs no ring.
constexpr double kPartWorthARing = 1.0 / 16;
/// Better rings get all new files while they have this part of the room.
constexpr double kPartEnough = 0.25;
constexpr double kWeightSum = 65536;

}  // namespace

PoolGround::PoolGround(const PlanOptions& options_in, const RingState& ring_in, const RingWatch& watch_in)
    : options(options_in), ring(ring_in), watch(watch_in), topology(ring_in), disks(ring_in, watch_in) {}

std::vector<Slot> servers_for_new_rings(const RingState& ring) {
  std::vector<Slot> servers;
  for (Slot slot = 0; slot < ring.slots.size(); ++slot)
    if (!ring.cluster.addresses[slot].empty() && !ring.leaving.contains(slot) && ring.slots[slot].confirmed_term != 0)
      servers.push_back(slot);
  return servers;
}

PoolDesign::PoolDesign(const PoolGround& ground, const Redundancy& setting)
    : ground_(ground),
      setting_(setting),
      promised_(promised_ring(ground.topology, ground.disks, setting.copy_count)),
      room_(ground.ring.slots.size()) {
  const DiskUse& disks = ground.disks;
  std::vector<double> sizes(room_.size());
  for (const Slot slot : disks.members()) {
    sizes[slot] = disks.size(slot);
    if (ground.gone.contains(slot)) continue;
    room_[slot] = std::max(disks.free(slot) - sizes[slot] * disks.capped(slot, kPartForGrowth), 0.0);
    if (room_[slot] > 0) with_room_.push_back(slot);
  }
  tolerated_ = std::max(tolerated_crowding(ground.topology, disks, setting),
                        ground.topology.least_crowding(setting.copy_count, with_room_));
  capacity_ = std::max(ground.topology.writable(setting, disks.members(), sizes), 1.0);
  writable_ =
      promised_ ? fill_rings({&*promised_}, room_).sum : ground.topology.writable(setting, disks.members(), room_);
  // On one disk a range fits wherever it is moved.
  const std::optional<double> disk_size = disks.mean_disk_size();
  grown_at_ = disk_size ? std::max(*disk_size * kGrownAtPart, static_cast<double>(ground.options.range_bytes_min))
                        : std::numeric_limits<double>::infinity();
}

PoolDesign::Flaw PoolDesign::flaw_of(const HolderList& list) const {
  const HolderTable& lists = *ground_.ring.lists;
  if (ground_.topology.least_crowding(list.copy_count, list.slots()) > tolerated_) return Flaw::Crowded;
  if (column_of(list.range) >= kRingWidthMax || (promised_ && !is_as_promised(*promised_, lists, list)))
    return Flaw::Misshapen;
  const auto answers = [this](const Holder& holder) { return ground_.watch.view(holder.slot).reachable; };
  if (list.holders.size() < list.write_min || !std::ranges::all_of(list.holders, answers)) return Flaw::Blocked;
  return ground_.disks.bytes(list.range) >= grown_at_ ? Flaw::Grown : Flaw::None;
}

void PoolDesign::consider(RingNumber number, std::uint32_t weight, bool is_empty) {
  const HolderTable& lists = *ground_.ring.lists;
  const Range first = range_at(0, number);
  Ring ring{.number = number, .columns = {}, .weight = weight, .is_empty = is_empty};
  for (const Range range : AllRanges(first, lists.column_count(first))) {
    const HolderList* const list = lists.find(range);
    if (list == nullptr) return;
    std::vector<Slot>& holders = ring.columns.emplace_back(list->slots());
    std::erase_if(holders, [this](Slot slot) { return !ground_.disks.is_member(slot); });
    // An extra holder means that a move is under way. The fullest holder is usually the one that goes.
    const auto share_of = [this](Slot slot) { return ground_.disks.share(slot); };
    if (holders.size() > list->copy_count) holders.erase(std::ranges::max_element(holders, {}, share_of));
    ring.largest = std::max(ring.largest, ground_.disks.bytes(range));
    ring.flaw = std::max(ring.flaw, flaw_of(*list));
  }
  if (!ring.columns.empty()) rings_.push_back(std::move(ring));
}

/// `by_ring` has an entry for each of `rings_`.
Filling PoolDesign::fill(Flaw worst) const {
  static const Columns kLeftOut;
  std::vector<const Columns*> open;
  open.reserve(rings_.size());
  for (const Ring& ring : rings_) open.push_back(ring.flaw <= worst ? &ring.columns : &kLeftOut);
  return fill_rings(open, room_);
}

/// Measures what the flawless rings lack: dataservers without a ring, free space that they do not reach, and room until
/// they are grown. It returns 0 if they lack nothing.
double PoolDesign::lack(const Filling& filling) const {
  std::vector<bool> has_ring(room_.size());
  double ahead = 0;
  for (std::size_t i = 0; i < rings_.size(); ++i) {
    const Ring& ring = rings_[i];
    if (ring.flaw != Flaw::None) continue;
    for (const std::vector<Slot>& holders : ring.columns)
      for (const Slot slot : holders) has_ring[slot] = true;
    if (filling.by_ring[i] > 0) ahead += (grown_at_ - ring.largest) * static_cast<double>(ring.columns.size());
  }
  const auto server_count = static_cast<double>(ground_.disks.members().size());
  const double worth_a_ring = capacity_ * setting_.copy_count / server_count * kPartWorthARing;
  const auto is_idle = [&](Slot slot) { return !has_ring[slot] && room_[slot] >= worth_a_ring; };
  const auto idle = static_cast<double>(std::ranges::count_if(with_room_, is_idle));
  const double unreached = std::max((writable_ - filling.sum) / capacity_ - kPartUnreachedMax, 0.0);
  // Heartbeats come late. On small disks a ring would be far too large before the next one is there.
  const double wanted = std::min(static_cast<double>(ground_.options.pool_ahead), writable_ * 3 / 4);
  const bool is_ahead = ahead >= wanted || writable_ < capacity_ * kPartUnreachedMax;
  return idle + unreached + (is_ahead ? 0 : 1 - ahead / wanted);
}

bool PoolDesign::grow() {
  const std::size_t before = rings_.size();
  const std::size_t columns_max = kCopiesPerServerMax * ground_.disks.members().size() / setting_.copy_count;
  std::size_t columns = 0;
  for (const Ring& ring : rings_) columns += ring.columns.size();
  if (with_room_.size() >= setting_.copy_count && columns < columns_max)
    (void)add_while_it_helps(columns_max - columns);
  if (rings_.empty()) add_first_ring();
  return rings_.size() > before;
}

/// Returns the lack that is left.
double PoolDesign::add_while_it_helps(std::size_t added_columns_max) {
  Filling filling = fill(Flaw::None);
  double least_lack = lack(filling);
  if (least_lack == 0 || writable_ == 0) return least_lack;
  const RingDesign design(ground_.topology, ground_.disks, room_, setting_.copy_count, tolerated_);
  std::size_t added_columns = 0;
  std::size_t open_columns = design.column_count();
  for (const Ring& ring : rings_)
    if (ring.flaw == Flaw::None) open_columns += ring.columns.size();
  std::size_t kept = rings_.size();
  while (least_lack > 0 && rings_.size() < kept + kTriesMax) {
    const double range_bytes = writable_ / static_cast<double>(open_columns + added_columns);
    Columns next = promised_ ? *promised_ : design.ring(filling.by_server, range_bytes);
    added_columns += next.size();
    if (added_columns > added_columns_max || !is_safe(next)) break;
    rings_.push_back({.columns = std::move(next)});
    filling = fill(Flaw::None);
    const double now = lack(filling);
    if (now > 0 && now > least_lack - kGainMin) continue;
    least_lack = now;
    kept = rings_.size();
  }
  rings_.resize(kept);
  return least_lack;
}

/// Files must be made somewhere, though all disks are full or some dataservers are away.
void PoolDesign::add_first_ring() {
  const std::vector<Slot> servers = servers_for_new_rings(ground_.ring);
  if (servers.size() < setting_.copy_count) return;
  std::vector<double> sizes(room_.size());
  for (const Slot slot : servers) sizes[slot] = ground_.disks.size(slot);
  const RingDesign design(ground_.topology, ground_.disks, sizes, setting_.copy_count, Crowding{});
  const bool is_promised = promised_ && is_safe(*promised_);
  rings_.push_back({.columns = is_promised ? *promised_ : design.ring(std::vector<double>(sizes.size()), 1)});
}

/// It is better to have no space than to keep writes on too few hosts, or only in memory.
bool PoolDesign::is_safe(const Columns& columns) const {
  const Topology& topology = ground_.topology;
  const bool may_be_volatile = topology.least_crowding(1).is_all_volatile;
  const auto has_term = [this](Slot slot) { return ground_.ring.slots[slot].confirmed_term != 0; };
  // A store that is being rebuilt fetches even a new range. Without a source, that range would be declared lost.
  const auto begins_complete = [this](Slot slot) {
    const auto& last = ground_.watch.view(slot).last;
    return !last || last->identity.generation == ground_.ring.slots[slot].generation;
  };
  return std::ranges::all_of(columns, [&](const std::vector<Slot>& holders) {
    return std::ranges::any_of(holders, begins_complete) &&
           topology.count_hosts(holders) >= topology.hosts_needed(setting_.write_min) &&
           (may_be_volatile || !topology.crowding(holders).is_all_volatile) && std::ranges::all_of(holders, has_term);
  });
}

bool PoolDesign::shrink() {
  const Filling filling = fill(Flaw::None);
  if (filling.sum == 0 || with_room_.size() < setting_.copy_count) return false;
  const double present_lack = lack(filling);
  const auto is_useless = [](const Ring& ring) { return ring.is_empty && ring.flaw >= Flaw::Misshapen; };
  const bool had_useless = std::erase_if(rings_, is_useless) > 0;
  std::size_t empty_columns = 0;
  for (const Ring& ring : rings_) empty_columns += ring.is_empty ? ring.columns.size() : 0;
  if (empty_columns == 0) return had_useless;
  std::vector<Ring> present = rings_;
  std::erase_if(rings_, [](const Ring& ring) { return ring.is_empty; });
  const bool is_worse = add_while_it_helps(empty_columns / 2) > present_lack || fill(Flaw::None).sum == 0;
  if (is_worse) rings_ = std::move(present);
  MENDFS_ASSERT(!rings_.empty());
  return had_useless || !is_worse;
}

SetPool PoolDesign::pool() const {
  const auto has = [this](Flaw flaw) { return std::ranges::contains(rings_, flaw, &Ring::flaw); };
  Filling filling = fill(Flaw::Misshapen);
  for (const Flaw flaw : {Flaw::None, Flaw::Grown, Flaw::Blocked}) {
    const auto is_worse = [&](const Ring& ring) { return ring.flaw > flaw && ring.flaw != Flaw::Crowded; };
    if (!has(flaw) || std::ranges::none_of(rings_, is_worse)) continue;
    Filling better = fill(flaw);
    if (better.sum == 0 || better.sum < filling.sum * kPartEnough) continue;
    filling = std::move(better);
    break;
  }
  if (filling.sum == 0 && has(Flaw::Crowded)) filling = fill(Flaw::Crowded);
  SetPool pool{.setting = setting_, .kept = {}, .added = {}};
  for (std::size_t i = 0; i < rings_.size(); ++i) {
    const Ring& ring = rings_[i];
    // Where no ring has room, what was best before takes the last bytes.
    const std::uint32_t weight =
        filling.sum == 0 ? ring.weight
                         : static_cast<std::uint32_t>(std::lround(filling.by_ring[i] / filling.sum * kWeightSum));
    if (ring.number == 0)
      pool.added.push_back({.columns = ring.columns, .weight = weight});
    else
      pool.kept.push_back({.number = ring.number, .weight = weight});
  }
  return pool;
}

}  // namespace mendfs::metaserver
