#include "metaserver/placement/trust.h"

#include <algorithm>
#include <utility>

namespace mendfs::metaserver {
namespace {

constexpr Duration kRestFirst = std::chrono::minutes(1);
/// A slow disk may take long to catch up, and leaves again only after that.
constexpr Duration kRestForgottenAfter = std::chrono::hours(6);

}  // namespace

bool Trust::has(Slot slot, Time now) const {
  if (rests_until(slot, now)) return false;
  const auto found = failures_.find(slot);
  return found == failures_.end() || now >= found->second.until;
}

void Trust::note_failure(Slot slot, bool has_blocked, Time now) {
  Failure& failure = failures_[slot];
  if (std::exchange(failure.is_out, true)) return;  // from another range
  const bool is_again = failure.until != Time{} && now < failure.until + options_.pause_max;
  if (is_again)
    failure.pause = std::clamp(failure.pause * 2, options_.pause_first, options_.pause_max);
  else
    failure.pause = has_blocked ? options_.pause_first : Duration{};
  failure.until = now + failure.pause;
}

void Trust::note_slowness(Slot slot, Time now) {
  Rest& rest = rests_[slot];
  if (now < rest.until) return;  // from another range
  if (now >= rest.until + kRestForgottenAfter) rest.pause = {};
  rest.pause = std::min(std::max(rest.pause * 2, kRestFirst), options_.pause_max);
  rest.until = now + rest.pause;
}

std::optional<Time> Trust::rests_until(Slot slot, Time now) const {
  const auto found = rests_.find(slot);
  if (found == rests_.end() || now >= found->second.until) return std::nullopt;
  return found->second.until;
}

void Trust::end_rest(Slot slot, Time now) {
  if (rests_until(slot, now)) rests_[slot] = {.pause = rests_[slot].pause / 2, .until = now};
}

}  // namespace mendfs::metaserver
