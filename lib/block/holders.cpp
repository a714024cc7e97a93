#include "block/holders.h"

#include <algorithm>
#include <utility>

namespace mendfs {

const Holder* HolderList::find(Slot slot) const {
  const auto found =
      std::find_if(holders.begin(), holders.end(), [&](const Holder& held) { return held.slot == slot; });
  return found == holders.end() ? nullptr : &*found;
}

std::vector<Slot> HolderList::slots() const {
  std::vector<Slot> slots;
  for (const Holder& holder : holders) slots.push_back(holder.slot);
  return slots;
}

std::vector<HolderList> first_lists(RingNumber ring, const std::vector<Slot>& servers, std::uint32_t copy_count,
                                    std::uint32_t write_min, std::uint64_t number) {
  std::vector<HolderList> lists;
  for (std::uint32_t column = 0; column < servers.size(); ++column) {
    HolderList list{range_at(column, ring), number, copy_count, write_min, {}};
    for (std::uint32_t copy = 0; copy < copy_count; ++copy)
      list.holders.push_back({servers[(column + copy) % servers.size()], number});
    lists.push_back(std::move(list));
  }
  return lists;
}

bool HolderTable::update(HolderList list) {
  for (std::map<Range, HolderList>* table : {&lists_, &ended_}) {
    const auto known = table->find(list.range);
    if (known != table->end() && known->second.number >= list.number) return false;
  }
  const Range range = list.range;
  const bool ends = list.holders.empty();
  newest_ = std::max(newest_, list.number);
  (ends ? lists_ : ended_).erase(range);
  (ends ? ended_ : lists_)[range] = std::move(list);
  return true;
}

const HolderList* HolderTable::find(Range range) const {
  const auto found = lists_.find(range);
  return found == lists_.end() ? nullptr : &found->second;
}

std::uint32_t HolderTable::column_count(Range range) const {
  const Range first{ring_index(range) * kSlotCountMax};
  const auto begin = lists_.lower_bound(first);
  const auto end = lists_.lower_bound(Range{(ring_index(range) + 1) * kSlotCountMax});
  return static_cast<std::uint32_t>(std::distance(begin, end));
}

std::vector<Range> HolderTable::ranges_of(Slot slot) const {
  std::vector<Range> ranges;
  for (const auto& [range, list] : lists_)
    if (list.has(slot)) ranges.push_back(range);
  return ranges;
}

std::vector<HolderList> HolderTable::all() const {
  std::vector<HolderList> all;
  all.reserve(lists_.size() + ended_.size());
  for (const std::map<Range, HolderList>* table : {&lists_, &ended_})
    for (const auto& [range, list] : *table) all.push_back(list);
  return all;
}

std::vector<HolderList> HolderTable::above(std::uint64_t number) const {
  std::vector<HolderList> newer;
  if (number >= newest_) return newer;
  for (const std::map<Range, HolderList>* table : {&lists_, &ended_})
    for (const auto& [range, list] : *table)
      if (list.number > number) newer.push_back(list);
  return newer;
}

}  // namespace mendfs
