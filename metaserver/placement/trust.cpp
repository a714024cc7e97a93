#include "metaserver/placement/trust.h"

#include <algorithm>
#include <utility>

namespace mendfs::metaserver {

bool Trust::has(Slot slot, Time now) const {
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

}  // namespace mendfs::metaserver
