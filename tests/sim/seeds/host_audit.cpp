#include "tests/sim/seeds/host_audit.h"

#include <fmt/core.h>

#include <algorithm>

#include "env/future.h"

namespace mendfs::sim {

Task<std::string> find_misplaced(Loop& loop, Cluster& cluster, std::set<std::uint32_t> used,
                                 std::set<std::uint64_t> copy_counts, Duration patience) {
  const Time deadline = loop.now() + patience;
  for (;;) {
    const Placement placement = cluster.placement();
    std::set<std::uint32_t> wanted = used;
    for (const std::uint64_t count : copy_counts) wanted.merge(cluster.rings_for_new_files(count));
    std::string wrong = find_shared_host(placement);
    if (wrong.empty()) wrong = find_unused_ring(placement, wanted);
    if (wrong.empty() && !cluster.healthy()) wrong = "the moves do not end: " + cluster.describe();
    if (wrong.empty() || loop.now() >= deadline) co_return wrong;
    co_await sleep_for(loop, 1s);
  }
}

std::string find_range_within(Cluster& cluster, std::size_t host) {
  const HolderTable table = cluster.lists();
  const auto is_there = [&](const Holder& holder) { return cluster.seat(holder.slot).host == host; };
  for (const auto& [range, list] : table.lists())
    if (std::all_of(list.holders.begin(), list.holders.end(), is_there))
      return fmt::format("all copies of range {} are on host{}", static_cast<std::uint32_t>(range), host);
  return {};
}

}  // namespace mendfs::sim
