#include "tests/sim/models/journal.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "block/placement.h"

namespace mendfs::sim {
namespace {

/// specification/faults.md: "A disk counts as full after it has refused writes for 10 s."
constexpr auto kFullDiskKnownFor = std::chrono::seconds(10);
/// A former holder is looked for twice a second, and gives its good copy to the others before it frees anything.
constexpr auto kFormerHolderSeenWithin = std::chrono::seconds(1);
/// Until a new leader has heard of each mount, or has fenced its session.
constexpr auto kMountsSpeakWithin = std::chrono::seconds(25);

void add_once(std::vector<Layout>& layouts, const Layout& layout) {
  if (std::ranges::count(layouts, layout) == 0) layouts.push_back(layout);
}

bool was_seen_since(const std::map<Range, Time>& seen_at, Range range, Time since) {
  const auto seen = seen_at.find(range);
  return seen != seen_at.end() && seen->second >= since;
}

}  // namespace

Ranges ranges_of(const std::vector<Layout>& layouts, const std::vector<Extent>& extents) {
  Ranges ranges;
  for (const Layout& layout : layouts) {
    for (const Extent& extent : extents) {
      const BlockIndex first = extent.offset / layout.block_size;
      const BlockIndex end = (extent.offset + extent.size + layout.block_size - 1) / layout.block_size;
      for (const BlockIndex block : column_starts(first, end, layout)) ranges.insert(range_of(block, layout));
    }
  }
  return ranges;
}

bool have_common_range(const Ranges& some, const Ranges& others) {
  return std::ranges::any_of(some, [&](Range range) { return others.contains(range); });
}

void Journal::File::see_layout(const Layout& layout) { add_once(layouts, layout); }

void Journal::see_layout(InodeNumber inode, const Layout& layout) {
  if (inode == shared.inode) add_once(shared.layouts, layout);
  if (inode == locked.inode) add_once(locked.layouts, layout);
  for (const auto& file : files)
    if (file->inode == inode) file->see_layout(layout);
}

bool Journal::may_migrate(const Layout& layout) const {
  return settings.size() > settings.count({layout.copy_count, layout.block_size, layout.stripe_size()});
}

void Journal::reset(Slot slot) {
  for (const auto& file : files)
    if (!file->model.is_all_durable()) file->reset.insert(slot);
  shared.reset_at[slot] = now();
}

void Journal::lose_index(Slot slot) {
  for (const auto& [range, complete] : holders())
    if (complete == std::vector{slot}) last_index_lost[range] = {now(), slot};
}

void Journal::forget_resets() {
  for (const auto& file : files)
    if (!has_lost_all_copies(*file)) file->reset.clear();
  if (!has_shared_lost_all_copies(Time())) shared.reset_at.clear();
}

void Journal::lose_unsynced(const std::set<Slot>& slots) {
  const Ranges ranges = ranges_within(slots);
  if (have_common_range(ranges_of(locked.layouts), ranges)) locked.all_reset_at = now();
  for (const auto& file : files) {
    if (!have_common_range(ranges_of(file->layouts), ranges)) continue;
    if (!file->model.is_all_durable() && has_lost_all_copies(*file)) file->all_reset_at = now();
    // The bytes that would have told the size may be gone.
    if (std::exchange(file->size_untold, false)) file->model.lose_writer();
    const FileModel::Hits hits = [ranges, layouts = file->layouts](std::uint64_t offset) {
      return std::ranges::any_of(
          layouts, [&](const Layout& layout) { return ranges.contains(range_of(offset / layout.block_size, layout)); });
    };
    file->model.lose_power(hits);
  }
  if (!shared.model) return;
  shared.model->lose_power([&](std::uint64_t offset, std::uint64_t size) {
    return have_common_range(ranges_of(shared.layouts, {{offset, size}}), ranges);
  });
}

Ranges Journal::ranges_within(const std::set<Slot>& slots) const {
  Ranges ranges;
  for (const auto& [range, of_range] : holders())
    if (std::ranges::all_of(of_range, [&](Slot slot) { return slots.contains(slot); })) ranges.insert(range);
  return ranges;
}

bool Journal::has_lost_all_copies(const File& file) const {
  return file.all_reset_at || have_common_range(ranges_of(file.layouts), ranges_within(file.reset));
}

bool Journal::has_shared_lost_all_copies(Time since) const {
  std::set<Slot> slots;
  for (const auto& [slot, time] : shared.reset_at)
    if (time >= since) slots.insert(slot);
  return have_common_range(shared.ranges(), ranges_within(slots));
}

bool Journal::excuse_lost_index(ErrorCode code, const Ranges& ranges, Time synced_at) {
  const auto has_moved_since_loss = [&](Range range) {
    const auto loss = last_index_lost.find(range);
    if (loss == last_index_lost.end()) return false;
    const auto [lost_at, slot] = loss->second;
    return lost_at >= synced_at && !is_listed(slot, range);
  };
  return excuse(code == ErrorCode::Io && std::ranges::any_of(ranges, has_moved_since_loss),
                "fsync says EIO after the last holder lost its index and left");
}

bool Journal::may_wait_for_claims(Time since) const {
  return was_restored && new_leader_at >= Time(0) && new_leader_at + kMountsSpeakWithin >= since;
}

bool Journal::was_holder_full(const Ranges& ranges, Time since) const {
  return std::ranges::any_of(
      ranges, [&](Range range) { return was_seen_since(full_holder_at, range, since - kFullDiskKnownFor); });
}

void Journal::see_short_disk(Slot slot) {
  short_disk_at = now();
  for (const Range range : held[slot]) short_holder_at[range] = short_disk_at;
}

bool Journal::was_holder_short(const Ranges& ranges, Time since) const {
  return std::ranges::any_of(
      ranges, [&](Range range) { return was_seen_since(short_holder_at, range, since - kFullDiskKnownFor); });
}

bool Journal::was_good_copy_away(const Ranges& ranges, Time since) const {
  return std::ranges::any_of(ranges, [&](Range range) {
    return damaged.contains(range) && was_seen_since(former_holder_at, range, since - kFormerHolderSeenWithin);
  });
}

std::optional<std::string> Journal::check_read(const File& file, Extent asked, std::string_view bytes,
                                               FileModel::Seen seen) {
  std::optional<std::string> wrong = file.model.check(asked.offset, asked.size, bytes, seen);
  if (!wrong || !was_holder_full(ranges_of(file.layouts, {asked}), file.settled_at)) return wrong;
  // Decision 12: the mount "drops everything after it from its queue", also in the middle of a block. And "the
  // metaserver does not cut below the size that it knows", which a restore may have raised.
  FileModel refused = file.model;
  refused.give_up();
  if (excuse(!refused.check(asked.offset, asked.size, bytes, seen),
             "a read sees a refused write before its writer does"))
    wrong.reset();
  return wrong;
}

}  // namespace mendfs::sim
