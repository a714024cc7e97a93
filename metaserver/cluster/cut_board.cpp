#include "metaserver/cluster/cut_board.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "metaserver/namespace/records/limits.h"

namespace mendfs::metaserver {
namespace {

bool is_newer_item(const CutBoard::Item& a, const CutBoard::Item& b) {
  const auto age = [](const CutBoard::Item& item) {
    return std::tuple(item.record.deleted, item.record.cuts.number(), item.truncated_at);
  };
  return age(a) > age(b);
}

}  // namespace

void CutBoard::set_holders(const HolderTable& lists) {
  ring_holders_.clear();
  holders_.clear();
  for (const auto& [range, list] : lists.lists()) {
    for (const Holder& holder : list.holders) {
      ring_holders_[ring_index(range)].insert(holder.slot);
      holders_.insert(holder.slot);
    }
  }
}

void CutBoard::set_start(Slot slot, const Uuid& start) {
  if (servers_[slot].start != start) servers_[slot] = {.start = start, .through = 0};
}

const std::set<Slot>& CutBoard::holders_of(std::uint32_t ring) const {
  static const std::set<Slot> nobody;
  const auto found = ring_holders_.find(ring);
  return found == ring_holders_.end() ? nobody : found->second;
}

CutBoard::Rings CutBoard::rings_of(const Item& item) {
  if (item.record.moved_to.number != 0) return {item.ring, ring_index(item.record.moved_to.layout.ring)};
  Rings rings(item.ring, item.ring);
  for (const protocol::CutRecord& record : item.before)
    if (record.newest) rings.second = ring_index(record.newest->layout.ring);
  return rings;
}

CutBoard::Server CutBoard::server(Slot slot) const {
  const auto found = servers_.find(slot);
  return found == servers_.end() ? Server() : found->second;
}

bool CutBoard::add(Item item) {
  if (const auto known = places_.find(item.record.inode); known != places_.end()) {
    if (!is_newer_item(item, items_.at(known->second))) return false;
    erase(known->second);
  }
  const std::uint64_t place = ++last_place_;
  // A file with too many cuts cannot be truncated until its record is done, so a long list is spread at once.
  if (item.record.cuts.cuts().size() >= kCutCountMax / 4) long_list_at_ = place;
  places_[item.record.inode] = place;
  ring_places_[rings_of(item)].insert(place);
  if (item.is_snapshot) snapshot_places_.insert(place);
  items_.emplace(place, std::move(item));
  MENDFS_ASSERT(places_.size() == items_.size());
  return true;
}

void CutBoard::erase(std::uint64_t place) {
  const auto item = items_.find(place);
  MENDFS_ASSERT(item != items_.end());
  const Rings rings = rings_of(item->second);
  std::set<std::uint64_t>& of_ring = ring_places_.at(rings);
  of_ring.erase(place);
  if (of_ring.empty()) ring_places_.erase(rings);
  places_.erase(item->second.record.inode);
  snapshot_places_.erase(place);
  items_.erase(item);
}

std::set<Slot> CutBoard::due(Time now) {
  std::set<Slot> slots;
  for (const auto& [rings, places] : ring_places_)
    for (const std::uint32_t ring : {rings.first, rings.second})
      for (const Slot slot : holders_of(ring))
        if (server(slot).through < *places.rbegin()) slots.insert(slot);
  if (is_time_to_spread(now)) {
    spread_through_ = last_place_;
    gathering_since_.reset();
  }
  if (items_.empty() || items_.begin()->first > spread_through_) return slots;
  for (const Slot slot : holders_) {
    const auto lacked = items_.upper_bound(server(slot).through);
    if (lacked != items_.end() && lacked->first <= spread_through_) slots.insert(slot);
  }
  return slots;
}

bool CutBoard::is_time_to_spread(Time now) {
  const std::uint64_t covered = items_.empty() ? last_place_ : std::max(at_half_through(), spread_through_);
  if (items_.upper_bound(covered) == items_.end()) {
    gathering_since_.reset();
    return false;
  }
  const Time since = gathering_since_.value_or(now);
  gathering_since_ = since;
  return now >= since + kSpreadAfter || last_place_ - covered >= page_size(kBatchMax) || long_list_at_ > covered;
}

CutBoard::Batch CutBoard::next_batch(Slot slot) const {
  const Server called = server(slot);
  Batch batch = batch_behind(called.through, [](const Item&) { return true; });
  batch.start = called.start;
  return batch;
}

CutBoard::Batch CutBoard::deletions_behind(std::uint64_t place) const {
  return batch_behind(place, [](const Item& item) { return item.record.deleted; });
}

CutBoard::Batch CutBoard::next_snapshots(Slot slot) const {
  const Server called = server(slot);
  Batch batch = batch_behind(called.snapshots_through, [](const Item& item) { return item.is_snapshot; });
  batch.start = called.start;
  return batch;
}

CutBoard::Batch CutBoard::batch_behind(std::uint64_t place, bool (*takes)(const Item&)) const {
  Batch batch{.records = {}, .through = place, .start = {}};
  for (auto next = items_.upper_bound(place); next != items_.end() && batch.records.size() < page_size(kBatchMax);
       ++next) {
    if (!takes(next->second)) continue;
    batch.records.insert(batch.records.end(), next->second.before.begin(), next->second.before.end());
    batch.records.push_back(next->second.record);
    batch.through = next->first;
  }
  return batch;
}

bool CutBoard::acknowledge_snapshots(Slot slot, const Uuid& start, const Batch& batch) {
  MENDFS_ASSERT(batch.through <= last_place_);
  // A batch that was made for an earlier process of the dataserver leaves out what that process had recorded.
  if (start.is_zero() || start != batch.start || start != server(slot).start) {
    rare_branch<"cuts: another process answers than was told">();
    return false;
  }
  servers_[slot].snapshots_through = std::max(servers_[slot].snapshots_through, batch.through);
  return true;
}

bool CutBoard::acknowledge(Slot slot, const Uuid& start, const Batch& batch) {
  if (!acknowledge_snapshots(slot, start, batch)) return false;
  servers_[slot].through = std::max(servers_[slot].through, batch.through);
  return true;
}

/// Returns the place up to which all holders of both rings have the items. A ring that has ended has no holders.
std::uint64_t CutBoard::at_holders_through(Rings rings, const std::set<Slot>& except) const {
  std::uint64_t through = last_place_;
  for (const std::uint32_t ring : {rings.first, rings.second})
    for (const Slot slot : holders_of(ring))
      if (!except.contains(slot)) through = std::min(through, server(slot).through);
  return through;
}

std::uint64_t CutBoard::at_half_through() const {
  if (holders_.empty()) return 0;
  std::vector<std::uint64_t> places;
  places.reserve(holders_.size());
  for (const Slot slot : holders_) places.push_back(server(slot).through);
  const auto middle = places.begin() + static_cast<std::ptrdiff_t>((places.size() - 1) / 2);
  std::nth_element(places.begin(), middle, places.end(), std::greater<>());
  return *middle;
}

bool CutBoard::is_at_holders(InodeNumber data) const {
  MENDFS_ASSERT(places_.contains(data));
  const std::uint64_t place = places_.at(data);
  const std::uint32_t ring = items_.at(place).ring;
  return place <= at_holders_through({ring, ring});
}

bool CutBoard::is_snapshot_done(std::uint64_t place) const {
  const auto has_it = [&](Slot slot) { return server(slot).snapshots_through >= place; };
  const auto count = static_cast<std::size_t>(std::ranges::count_if(holders_, has_it));
  return count > 0 && 2 * count >= holders_.size() && std::ranges::all_of(holders_of(items_.at(place).ring), has_it);
}

std::vector<CutBoard::Item> CutBoard::done(std::size_t count_max) const {
  std::vector<Item> found;
  if (items_.empty()) return found;
  const std::uint64_t at_half = at_half_through();
  std::vector<std::uint64_t> ready;
  for (const auto& [rings, places] : ring_places_) {
    const auto end = places.upper_bound(std::min(at_half, at_holders_through(rings)));
    const std::size_t of_other_rings = ready.size();
    for (auto place = places.begin(); place != end && ready.size() - of_other_rings < count_max; ++place)
      if (!snapshot_places_.contains(*place)) ready.push_back(*place);
  }
  for (const std::uint64_t place : snapshot_places_)
    if (is_snapshot_done(place)) ready.push_back(place);
  std::ranges::sort(ready);
  ready.resize(std::min(ready.size(), count_max));
  found.reserve(ready.size());
  for (const std::uint64_t place : ready) found.push_back(items_.at(place));
  return found;
}

void CutBoard::remove(const Item& item) {
  const auto known = places_.find(item.record.inode);
  if (known != places_.end() && !is_newer_item(items_.at(known->second), item)) erase(known->second);
}

void CutBoard::drop_waiting_for(const std::set<Slot>& silent) {
  std::vector<std::uint64_t> dropped;
  for (const auto& [rings, places] : ring_places_)
    dropped.insert(dropped.end(), places.upper_bound(at_holders_through(rings)),
                   places.upper_bound(at_holders_through(rings, silent)));
  for (const std::uint64_t place : dropped) erase(place);
}

}  // namespace mendfs::metaserver
