#include "dataserver/rebuild/taken_lists.h"

#include <algorithm>

namespace mendfs::rebuild {
namespace {

void follow(store::Superblock& superblock, const HolderList& list, bool is_confirmed, bool has_restarted) {
  const Holder* const self = list.find(superblock.slot);
  if (self == nullptr) return;
  if (store::RangeState* const state = superblock.range_state(list.range)) {
    if (self->since <= state->since) return;
    state->since = self->since;
    state->behind = state->complete;
    state->returned = true;
    return;
  }
  store::RangeState state;
  state.range = list.range;
  state.since = self->since;
  state.complete = is_confirmed && nobody_came_later(list);
  // It was made while this server was away, or after the store was copied. Then the range may have blocks.
  state.behind = state.complete && has_restarted;
  superblock.ranges.push_back(state);
}

}  // namespace

bool nobody_came_later(const HolderList& list) {
  return std::all_of(list.holders.begin(), list.holders.end(),
                     [&](const Holder& holder) { return holder.since == list.holders.front().since; });
}

std::vector<Range> take_lists(store::Superblock& superblock, const protocol::HeartbeatRequest& request) {
  // Another store of this slot may have been in use since, or in its place.
  const bool is_confirmed =
      request.confirmed_generation == superblock.generation && superblock.term_granted >= request.confirmed_term;
  const bool has_restarted = superblock.term_confirmed != 0 && superblock.term_for != request.heard_start;
  std::vector<Range> changed;
  for (const HolderList& list : request.lists) {
    if (!superblock.lists.update(list)) continue;
    changed.push_back(list.range);
    follow(superblock, list, is_confirmed, has_restarted);
  }
  return changed;
}

bool is_left(const store::Superblock& superblock, Range range) {
  const HolderList* const list = superblock.lists.find(range);
  const bool is_no_holder = list == nullptr ? superblock.lists.has_ended(range) : !list->has(superblock.slot);
  return is_no_holder && superblock.range_state(range) != nullptr;
}

std::vector<Range> left_ranges(const store::Superblock& superblock) {
  std::vector<Range> left;
  for (const store::RangeState& state : superblock.ranges)
    if (is_left(superblock, state.range)) left.push_back(state.range);
  return left;
}

}  // namespace mendfs::rebuild
