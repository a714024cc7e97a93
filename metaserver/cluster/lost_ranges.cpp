#include "metaserver/cluster/lost_ranges.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

Task<void> LostRanges::run() {
  while (!leading_.submitter.failure()) {
    co_await sleep_for(leading_.loop, timing::kHeartbeatEvery);
    const Result<SharedRing> ring = leading_.map.state();
    if (!ring.ok()) co_return;
    if (!*ring) continue;
    std::vector<Range> lost = leading_.map.watch()->newly_lost(**ring, leading_.loop.now());
    if (!lost.empty()) (void)co_await declare(std::move(lost));
  }
}

Task<Result<void>> LostRanges::declare(std::vector<Range> ranges) {
  MENDFS_ASSERT(!ranges.empty());
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) co_return ring.error();
  if (!*ring) co_return Error{ErrorCode::NotFound, "there is no filesystem yet"};
  for (const Range range : ranges) {
    const auto number = static_cast<std::uint32_t>(range);
    if ((*ring)->lists->find(range) == nullptr)
      co_return Error{ErrorCode::InvalidArgument, fmt::format("there is no placement group {}", number)};
    if (!leading_.map.watch()->is_without_source(range, **ring))
      co_return Error{
          ErrorCode::Refused,
          fmt::format("placement group {} is not lost: a replica is complete, still looking, or down", number)};
  }
  Command::Body body = DeclareLost{.ranges = ranges};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  for (const Range range : ranges)
    leading_.env.log.error(
        "a placement group is declared lost: blocks that none of its replicas has read as errors range={}",
        static_cast<std::uint32_t>(range));
  leading_.map.watch()->declared_lost(ranges);
  heartbeats_.call_all_now();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
