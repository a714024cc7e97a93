#include "metaserver/recovery/ring_news.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace mendfs::metaserver {
namespace {

using RingAnswers = std::vector<RingAnswer>;
/// By slot; an empty store is the one of the slot whose dataserver was there.
using Present = std::map<Slot, const RingAnswer*>;

bool is_blank(const RingAnswer& answer) { return answer.ring.addresses.empty(); }

/// If two say that they are the same one, the store with the higher term was in use last. Of equal terms, one at
/// an unknown address is the copy.
Present present_of(const RingState& ring, const RingAnswers& answers) {
  const auto rank = [&](const RingAnswer& answer) {
    return std::pair(answer.ring.confirmed_term, std::ranges::count(ring.cluster.addresses, answer.address));
  };
  Present present;
  for (const RingAnswer& answer : answers) {
    if (is_blank(answer)) continue;
    const RingAnswer*& known = present[answer.ring.slot];
    if (known == nullptr || rank(*known) < rank(answer)) known = &answer;
  }
  return present;
}

HolderTable newest_lists(const HolderTable& known, const RingAnswers& answers) {
  HolderTable lists = known;
  for (const RingAnswer& answer : answers)
    for (const HolderList& list : answer.ring.lists) lists.update(list);
  return lists;
}

/// Everybody is told only the lists above its newest one. Returns the ranges of those that a dataserver has skipped.
std::set<Range> skipped_ranges(const std::vector<HolderList>& lists, const RingAnswers& answers) {
  std::set<Range> skipped;
  for (const RingAnswer& answer : answers) {
    HolderTable heard;
    for (const HolderList& list : answer.ring.lists) heard.update(list);
    const std::uint64_t newest = heard.newest();
    for (const HolderList& list : lists)
      if (list.number < newest && heard.update(list)) skipped.insert(list.range);
  }
  return skipped;
}

std::uint64_t last_epoch(const RingAnswers& answers) {
  std::uint64_t epoch = 0;
  for (const RingAnswer& answer : answers)
    epoch = std::max({epoch, answer.ring.leader.epoch, answer.ring.confirmed_term >> kEpochShift});
  return epoch;
}

/// The dataservers may have gone on under other metadata before they heard the last lists of this one, as between a
/// restore and its way back. Such lists get a new number, and the holders that were really in use.
void renew_unheard(HolderTable& lists, const RingState& ring, const RingAnswers& answers, const Present& present) {
  const std::vector<HolderList> all = lists.all();
  const std::set<Range> skipped = skipped_ranges(all, answers);
  const HolderTable heard = newest_lists({}, answers);
  const std::uint64_t epoch = last_epoch(answers);
  // A list's number is a term too, so it is of an epoch that nobody has used. The restore begins one above it.
  const std::uint64_t number = (std::max(epoch, lists.newest() >> kEpochShift) + 1) << kEpochShift | 1;
  const auto answers_now = [&](const Holder& holder) { return present.contains(holder.slot); };
  const auto has_left = [&](const Holder& holder) {
    return holder.slot < ring.cluster.addresses.size() && ring.cluster.addresses[holder.slot].empty();
  };
  for (HolderList list : all) {
    const HolderList* const in_use = heard.find(list.range);
    // The other metadata has made a narrower ring with this index. More columns would make its files unreadable.
    if (in_use == nullptr && heard.column_count(list.range) > 0) continue;
    const std::uint64_t made_in = list.number >> kEpochShift;
    const bool is_unheard = in_use != nullptr && in_use->number < list.number && made_in != epoch;
    // A holder that is away may have heard of the change, and have taken writes under it.
    const bool is_undone = is_unheard && list.holders != in_use->holders &&
                           std::ranges::all_of(list.holders, answers_now) &&
                           std::ranges::none_of(in_use->holders, has_left);
    if (!is_undone && !(is_unheard && made_in < epoch) && !skipped.contains(list.range)) continue;
    if (is_undone) list.holders = in_use->holders;
    list.number = number;
    lists.update(std::move(list));
  }
}

std::pair<std::uint64_t, std::uint64_t> told_when(const RingAnswer& answer) {
  return {answer.ring.leader.epoch, answer.ring.durable_index};
}

/// Returns the addresses known to the dataserver that was told last.
std::vector<std::string> addresses_told_last(const RingAnswers& answers) {
  const auto last = std::ranges::max_element(answers, {}, told_when);
  return last == answers.end() ? std::vector<std::string>() : last->ring.addresses;
}

std::vector<std::string> newest_addresses(const RingState& ring, const RingAnswers& answers, const Present& present,
                                          const std::set<Slot>& holders) {
  std::vector<std::string> addresses = ring.cluster.addresses;
  if (!holders.empty()) addresses.resize(std::max<std::size_t>(addresses.size(), *holders.rbegin() + 1));
  std::set<Slot> left;
  for (const RingAnswer& answer : answers) {
    const std::vector<std::string>& told = answer.ring.addresses;
    if (told.size() > addresses.size()) addresses.resize(told.size());
    for (Slot slot = 0; slot < told.size(); ++slot) {
      if (told[slot].empty()) left.insert(slot);
      // It has joined since. Or it had left, and got blocks again under an older checkpoint.
      const bool is_new = slot >= ring.cluster.addresses.size() || holders.contains(slot);
      if (is_new && addresses[slot].empty()) addresses[slot] = told[slot];
    }
  }
  // One that has moved since, and does not answer either.
  const std::vector<std::string> last = addresses_told_last(answers);
  for (Slot slot = 0; slot < std::min(last.size(), ring.cluster.addresses.size()); ++slot)
    if (!addresses[slot].empty() && !last[slot].empty()) addresses[slot] = last[slot];
  for (const Slot slot : left)
    if (!holders.contains(slot)) addresses[slot].clear();
  for (const auto& [slot, answer] : present)
    if (slot < addresses.size() && !addresses[slot].empty()) addresses[slot] = answer->address;
  return addresses;
}

/// Of each slot, the store that was in use last, as any dataserver has heard. Its own may be an old disk that was put
/// back.
std::map<Slot, protocol::ConfirmedStore> last_stores(RingAnswers answers, const Present& present) {
  // A new store gets its term before it takes the place of the old one: of equal terms, what was told last counts.
  std::ranges::stable_sort(answers, {}, told_when);
  std::map<Slot, protocol::ConfirmedStore> stores;
  for (const auto& [slot, answer] : present)
    stores[slot] = {answer->ring.confirmed_generation, answer->ring.confirmed_term};
  for (const RingAnswer& answer : answers)
    for (Slot slot = 0; slot < answer.ring.stores.size(); ++slot)
      if (answer.ring.stores[slot].term >= stores[slot].term) stores[slot] = answer.ring.stores[slot];
  return stores;
}

/// One takes the place of the known one only if it was in use after it.
std::vector<TakeRing::Store> newer_stores(const RingState& ring, const std::map<Slot, protocol::ConfirmedStore>& last) {
  std::vector<TakeRing::Store> stores;
  for (const auto& [slot, confirmed] : last) {
    const SlotRecord known = slot < ring.slots.size() ? ring.slots[slot] : SlotRecord{};
    TakeRing::Store store{slot, confirmed.generation, confirmed.term};
    if (store.generation.is_zero()) store.generation = known.generation;
    const bool is_older = store.confirmed_term == 0 || store.confirmed_term < known.confirmed_term;
    const bool is_same = store.confirmed_term == known.confirmed_term && store.generation == known.generation;
    if (!is_older && !is_same) stores.push_back(store);
  }
  return stores;
}

std::vector<LostRange> newer_losses(const RingState& ring, const RingAnswers& answers, const HolderTable& lists) {
  std::map<Range, std::pair<InodeNumber, std::uint64_t>> known;
  for (const LostRange& lost : ring.cluster.lost) known[lost.range] = {lost.inode_high, lost.later_cuts};
  std::map<Range, LostRange> news;
  for (const RingAnswer& answer : answers) {
    for (const protocol::LostRange& lost : answer.ring.lost) {
      const std::pair when(lost.inode_high, lost.later_cuts);
      if (lists.find(lost.range) == nullptr || when <= known[lost.range]) continue;
      known[lost.range] = when;
      news[lost.range] = {lost.range, lost.inode_high, lost.later_cuts};
    }
  }
  std::vector<LostRange> losses;
  for (const auto& [range, lost] : news) losses.push_back(lost);
  return losses;
}

}  // namespace

NewerRing find_newer_ring(const RingState& ring, const std::vector<RingAnswer>& answers) {
  const Present present = present_of(ring, answers);
  HolderTable lists = newest_lists(*ring.lists, answers);
  renew_unheard(lists, ring, answers, present);
  NewerRing newer;
  HolderTable known = *ring.lists;
  for (const HolderList& list : lists.all()) {
    for (const Holder& holder : list.holders) newer.holders.insert(holder.slot);
    if (known.update(list)) newer.news.lists.push_back(list);
  }
  std::vector<std::string> addresses = newest_addresses(ring, answers, present, newer.holders);
  const auto is_empty_at = [&](const std::string& address) {
    return std::any_of(answers.begin(), answers.end(),
                       [&](const RingAnswer& answer) { return is_blank(answer) && answer.address == address; });
  };
  // If all are empty, the blocks are elsewhere: on disks that are not mounted, or with dataservers that are still away.
  const auto is_replaced = [&](Slot slot) { return !present.empty() && is_empty_at(addresses[slot]); };
  for (const Slot slot : newer.holders)
    if (!present.contains(slot) && !is_replaced(slot)) newer.silent.insert(slot);
  for (const auto& [slot, answer] : present)
    if (slot < addresses.size() && !addresses[slot].empty()) newer.present.insert(slot);
  if (addresses != ring.cluster.addresses) newer.news.addresses = std::move(addresses);
  newer.news.stores = newer_stores(ring, last_stores(answers, present));
  newer.news.lost = newer_losses(ring, answers, lists);
  newer.is_news = !newer.news.addresses.empty() || !newer.news.stores.empty() || !newer.news.lists.empty() ||
                  !newer.news.lost.empty();
  return newer;
}

}  // namespace mendfs::metaserver
