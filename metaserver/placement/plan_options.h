// How long the plan of who holds what waits for what (holder_plan.h).
#pragma once

#include <cstddef>
#include <cstdint>

#include "env/loop.h"

namespace mendfs::metaserver {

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
  /// Less than that is not worth a move from one server to another, and neither is a difference that does not last.
  std::uint64_t move_blocks_min = 1u << 16;
  Duration move_after = std::chrono::seconds(10);
};

}  // namespace mendfs::metaserver
