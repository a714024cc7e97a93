// Checks the --hold of snapshots that are taken periodically. Times are in nanoseconds, and 0 means none. Pure.
#pragma once

#include <cstdint>

#include "base/error.h"
#include "protocol/meta/snapshot.h"

namespace mendfs::mend {

/// Refuses a hold that expires before the next snapshot is taken, which would leave times without any held snapshot.
Result<void> check_hold_lasts(std::int64_t hold, std::int64_t period);
/// The same for a schedule, whose period is the shortest one that it has.
Result<void> check_hold_lasts(const protocol::Schedule& schedule);

}  // namespace mendfs::mend
