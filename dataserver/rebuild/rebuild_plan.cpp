#include "dataserver/rebuild/rebuild_plan.h"

#include <algorithm>

namespace mendfs::rebuild {

std::optional<Lack> lack_of(const store::Superblock& superblock, Range range) {
  const HolderList* const list = superblock.lists.find(range);
  const store::RangeState* const state = superblock.range_state(range);
  if (list == nullptr || !list->has(superblock.slot) || state == nullptr) return std::nullopt;
  if (state->complete && !state->behind) return std::nullopt;
  return Lack{state->complete, state->returned, state->since};
}

Verdict judge(const Lack& lack, const std::vector<SourceReport>& others, bool is_declared_lost) {
  const auto all = [&](auto holds) { return std::all_of(others.begin(), others.end(), holds); };
  const bool all_at_end = all([](const SourceReport& source) { return source.reached_end; });
  // It may count on what this server has lost in a reboot, for a write that the other holders get only now.
  const bool has_primary = all([](const SourceReport& source) { return source.reached_end || !source.is_primary; });
  // One that is complete has whatever was ever acknowledged. What cannot be read there, any other holder may have.
  const bool is_enough = std::any_of(others.begin(), others.end(), [&](const SourceReport& source) {
    return source.reached_end && source.was_complete && (!source.is_damaged || all_at_end);
  });
  if (is_enough) return has_primary ? Verdict::Complete : Verdict::GoOn;
  // After a reboot of all holders: what none of them has was never fsync'd.
  if (lack.is_behind && !lack.is_returned) return all_at_end ? Verdict::Complete : Verdict::GoOn;
  if (!all([](const SourceReport& source) { return source.is_rebuilding; })) return Verdict::GoOn;
  // Everything that is left has been exchanged: from now on this is what there is.
  const bool has_all = all_at_end && all([](const SourceReport& source) { return !source.has_hidden; });
  if (is_declared_lost && has_all) return Verdict::Complete;
  return Verdict::NoSource;
}

HeartbeatNews news_of(const store::Superblock& superblock, const protocol::HeartbeatRequest& request) {
  HeartbeatNews news;
  if (!superblock.adopted) return news;
  // Every start of whatever store is in this slot gets a higher term. The generation says less: a store that has just
  // been rebuilt is not yet the confirmed one.
  const bool is_old = superblock.term_granted < request.confirmed_term;
  const bool claims_any = std::ranges::any_of(superblock.ranges, &store::RangeState::complete);
  // A copy that was made during a rebuild claims nothing, but has taken writes.
  news.is_outdated = is_old && (claims_any || superblock.term_confirmed != 0);
  // Only the store that was reserved for the ring has missed nothing; one in an emptied directory may have, as a copy.
  const bool is_born_with_ring = request.complete_at_birth && request.confirmed_generation == superblock.generation;
  news.complete_at_birth =
      is_born_with_ring && !superblock.ranges.empty() && !superblock.complete_at_birth && !is_old && !claims_any;
  for (const protocol::LostRange& lost : request.lost) {
    const bool is_known =
        std::any_of(superblock.lost.begin(), superblock.lost.end(), [&](const protocol::LostRange& known) {
          return known.range == lost.range &&
                 std::pair(known.inode_high, known.later_cuts) >= std::pair(lost.inode_high, lost.later_cuts);
        });
    // Also of ranges that this slot is about to hold: the same heartbeat may bring their lists.
    if (!is_known) news.lost.push_back(lost);
  }
  for (const Range range : request.lost_now) {
    const store::RangeState* const state = superblock.range_state(range);
    if (state != nullptr && state->returned) news.accepted.push_back(range);
  }
  return news;
}

bool is_rolled_back(const store::Superblock& superblock, const protocol::HeartbeatRequest& request,
                    store::Position found_end) {
  return request.heard_start == superblock.term_for && found_end < request.heard_synced;
}

std::uint64_t blocks_per_second(std::uint64_t blocks, std::int64_t elapsed_ms) {
  return blocks * 1000 / static_cast<std::uint64_t>(std::max<std::int64_t>(elapsed_ms, 1));
}

}  // namespace mendfs::rebuild
