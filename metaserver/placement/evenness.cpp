#include "metaserver/placement/evenness.h"

#include <algorithm>
#include <utility>

namespace mendfs::metaserver {

void Evenness::note(const RingWatch& watch, Time now) {
  if (blocks_.empty()) since_ = now;
  blocks_.resize(watch.slot_count());
  for (Slot slot = 0; slot < blocks_.size(); ++slot) {
    const auto& last = watch.view(slot).last;
    if (!last) continue;
    blocks_[slot].least = std::min(blocks_[slot].least, last->blocks);
    blocks_[slot].most = std::max(blocks_[slot].most, last->blocks);
  }
}

std::optional<SetHolders::Change> Evenness::next(const RingLook& look) {
  if (look.now < since_ + options_.move_after) return std::nullopt;
  std::optional<SetHolders::Change> move = find_move(look);
  blocks_.clear();
  return move;
}

/// From the server with the most to the one with the least, if that makes a difference.
std::optional<SetHolders::Change> Evenness::find_move(const RingLook& look) const {
  std::optional<Slot> most;
  std::optional<Slot> least;
  for (Slot slot = 0; slot < blocks_.size(); ++slot) {
    if (!look.is_well(slot)) continue;
    if (look.server(slot).held > 0 && (!most || blocks_[slot].least > blocks_[*most].least)) most = slot;
    if (look.has_space(slot) && (!least || blocks_[slot].most < blocks_[*least].most)) least = slot;
  }
  if (!most || !least) return std::nullopt;
  const std::uint64_t blocks = blocks_[*most].least;
  const std::uint64_t difference = blocks - std::min(blocks, blocks_[*least].most);
  // Afterwards the other one has less still: so nothing is moved back.
  if (difference < options_.move_blocks_min || difference < blocks / look.server(*most).held * 2) return std::nullopt;
  for (const auto& [range, list] : look.ring.lists->lists()) {
    if (!list.has(*most) || list.has(*least)) continue;
    if (look.shares_disk(*least, list, {*most}) && !look.shares_disk(*most, list, {*most})) continue;
    std::vector<Slot> holders = list.slots();
    holders.push_back(*least);
    return SetHolders::Change{.range = range, .seen = list.number, .holders = std::move(holders)};
  }
  return std::nullopt;
}

}  // namespace mendfs::metaserver
