#include "tests/sim/models/journal.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "block/placement.h"

namespace mendfs::sim {
namespace {

/// fault-model.md, "Times": a disk counts as full after it has said so for 10 s.
constexpr auto kFullDiskKnownFor = std::chrono::seconds(10);
/// A former holder is looked for twice a second, and gives its good copy to the others before it frees anything.
constexpr auto kFormerHolderSeenWithin = std::chrono::seconds(1);
/// Until a new leader has heard of each mount, or has fenced its session.
constexpr auto kMountsSpeakWithin = std::chrono::seconds(25);

}  // namespace

void Journal::File::see_layout(const Layout& layout) {
  if (std::ranges::count(layouts, layout) == 0) layouts.push_back(layout);
}

void Journal::File::lose_meta_power(Time synced_at) {
  FileModel::Mark known = 0;
  for (const auto& [time, mark] : told)
    if (time <= synced_at) known = std::max(known, mark);
  model.lose_told_size(known);
  size_in_doubt = true;
  if (std::exchange(grown, Time{-1}) > synced_at) {
    growth_in_doubt = loss_untold = true;
    size_untold = false;
  }
  for (const auto& [renamed, old_name] : old_names)
    if (renamed > synced_at) other_names.push_back(old_name);
  may_be_gone = may_be_gone || made > synced_at;
  may_be_back = may_be_back || removed > synced_at;
  in_doubt = true;
}

void Journal::reset(Slot slot) {
  for (const auto& file : files)
    if (!file->model.is_all_durable()) file->reset.insert(slot);
  shared.reset.insert(slot);
}

void Journal::lose_unsynced(const std::set<Slot>& slots) {
  const std::set<Range> ranges = ranges_within(slots);
  for (const auto& file : files) {
    if (!is_in(*file, ranges)) continue;
    // The bytes that would have told the size may be gone.
    if (std::exchange(file->size_untold, false)) file->model.lose_writer();
    const FileModel::Hits hits = [ranges, layouts = file->layouts](std::uint64_t offset) {
      return std::ranges::any_of(
          layouts, [&](const Layout& layout) { return ranges.contains(range_of(offset / layout.block_size, layout)); });
    };
    file->model.lose_power(has_migrated ? FileModel::Hits() : hits);
  }
  if (shared.model && !ranges.empty()) shared.model->lose_power();
}

std::set<Range> Journal::ranges_within(const std::set<Slot>& slots) const {
  std::set<Range> ranges;
  for (const auto& [range, of_range] : holders())
    if (std::ranges::all_of(of_range, [&](Slot slot) { return slots.contains(slot); })) ranges.insert(range);
  return ranges;
}

bool Journal::is_in(const File& file, const std::set<Range>& ranges) const {
  return std::ranges::any_of(ranges, [&](Range range) {
    const auto has_it = [range](const Layout& layout) { return ring_index(layout.ring) == ring_index(range); };
    return has_migrated || std::ranges::any_of(file.layouts, has_it);
  });
}

bool Journal::was_disk_full(Time since) const {
  return full_disk_at >= Time(0) && full_disk_at + kFullDiskKnownFor >= since;
}

bool Journal::is_leader_new(Time since) const {
  return new_leader_at >= Time(0) && new_leader_at + kMountsSpeakWithin >= since;
}

bool Journal::was_good_copy_away(Time since) const {
  return good_copy_may_be_away && former_holder_at >= Time(0) && former_holder_at + kFormerHolderSeenWithin >= since;
}

}  // namespace mendfs::sim
