// How long the plans of who holds what wait for what, and what is worth their while (holder_plan.h, pool_plan.h).
#pragma once

#include <cstddef>
#include <cstdint>

#include "env/loop.h"

namespace mendfs::metaserver {

/// See metaserver/census/census_rules.h.
struct CensusOptions {
  Duration look_every = std::chrono::seconds(10);
  /// So many deleted inodes are worth a census as soon as no more are deleted, or after `every_if_many`.
  std::uint64_t many = 1000;
  Duration every_if_many = std::chrono::minutes(10);
  Duration every = std::chrono::hours(24);  // after fewer deletions; without any, time alone starts no census
  Duration after_start = std::chrono::minutes(1);
  /// So long the trash keeps orphans. More than these amounts may be too much to let them expire.
  Duration keep = std::chrono::hours(7 * 24);
  std::uint64_t usual_files = 1000;
  std::uint64_t usual_bytes = 1U << 30;
};

struct PlanOptions {
  /// Nobody listens at its port for so long: it may be starting again.
  Duration refuses_max = std::chrono::milliseconds(300);
  /// It may answer reads for 2.5 s after its last answer. Never less than that.
  Duration silent_max = std::chrono::seconds(3);
  /// So long a holder may block the writes of a primary.
  Duration blocks_max = std::chrono::seconds(1);
  /// After that, others make the copies that it had.
  Duration replace_after = std::chrono::minutes(10);
  /// Who has blocked writes, or fails again within `pause_max`, is not taken back at once. Each pause is twice as long.
  Duration pause_first = std::chrono::seconds(10);
  Duration pause_max = std::chrono::minutes(10);
  /// Copies of ranges that a server is given at the same time.
  std::size_t fillings_max = 2;
  /// A new server that has no more than that less than another one gets nothing from it.
  std::uint64_t move_bytes_min = 32U << 20;
  /// So long a difference must last.
  Duration move_after = std::chrono::seconds(10);
  /// A smaller range never counts as too large to move.
  std::uint64_t range_bytes_min = 4U << 20;
  /// So much may be written before the heartbeats tell of it. A pool has rings for that ready.
  std::uint64_t pool_ahead = 1U << 30;
  /// So long a ring must be unused before it ends.
  Duration end_after = std::chrono::seconds(10);
  /// A dataserver refuses a write that does not fit as a whole, so the trash leaves room for the largest message.
  std::uint64_t largest_write = 3U << 20;
  /// With more entries in the trash, the oldest go.
  std::uint64_t trash_count_max = 10'000'000;
  /// So long the way back from a restore stays open.
  Duration hold_after_restore = std::chrono::hours(7 * 24);
  CensusOptions census = {};
};

}  // namespace mendfs::metaserver
