#include "tests/sim/models/journal.h"

#include <algorithm>
#include <utility>

namespace mendfs::sim {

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
  for (const auto& file : files) file->reset.insert(slot);
  shared.reset.insert(slot);
}

void Journal::lose_unsynced() {
  for (const auto& file : files) {
    // The bytes that would have told the size may be gone.
    if (std::exchange(file->size_untold, false)) file->model.lose_writer();
    file->model.lose_power();
  }
  if (shared.model) shared.model->lose_power();
}

bool Journal::hold_a_block(const std::set<Slot>& slots) const {
  const auto is_there = [&](Slot slot) { return slots.contains(slot); };
  return std::ranges::any_of(holders(), [&](const auto& of_range) { return std::ranges::all_of(of_range, is_there); });
}

}  // namespace mendfs::sim
