#include "metaserver/cluster/topology.h"

#include <catch2/catch.hpp>
#include <numeric>

namespace mendfs::metaserver {
namespace {

RingState ring_on(const std::vector<Location>& locations) {
  RingState ring;
  for (const Location& location : locations) {
    ring.cluster.addresses.emplace_back("there");
    ring.slots.emplace_back().location = location;
  }
  std::vector<Slot> all(locations.size());
  std::iota(all.begin(), all.end(), 0U);
  HolderTable lists;
  for (HolderList& list : first_lists(1, all, 2, 2)) lists.update(std::move(list));
  ring.lists = std::make_shared<const HolderTable>(lists);
  return ring;
}

std::vector<Range> ranges_sharing_a_host(const RingState& ring) {
  std::vector<Range> found;
  for (const auto& [range, list] : ring.lists->lists())
    if (Topology(ring).shares_host(list)) found.push_back(range);
  return found;
}

}  // namespace

TEST_CASE("hosts are told apart by name and machine id", "[topology]") {
  RingState ring = ring_on({{"a", "1"}, {"a", "1"}, {"a", "2"}, {"b", "2"}});
  CHECK(Topology(ring).host_count() == 3);
  CHECK(ranges_sharing_a_host(ring) == std::vector{Range{0}});
  ring.leaving[3] = {};
  CHECK(Topology(ring).host_count() == 2);
  CHECK(Topology(ring).hosts_needed(3) == 2);
}

TEST_CASE("a host that is not known yet is shared with nobody, and is no further host", "[topology]") {
  const RingState ring = ring_on({{}, {}, {"a"}});
  CHECK(Topology(ring).host_count() == 1);
  CHECK(ranges_sharing_a_host(ring).empty());
}

TEST_CASE("what a setting survives depends on the number of hosts", "[topology]") {
  const Topology three(ring_on({{"a"}, {"a"}, {"b"}, {"c"}}));
  CHECK(three.hosts_survived(3, 2).for_reading == 2);
  CHECK(three.hosts_survived(3, 2).for_writing == 1);
  const Topology two(ring_on({{"a"}, {"a"}, {"b"}, {"b"}}));
  CHECK(two.hosts_survived(3, 2).for_reading == 1);
  CHECK(two.hosts_survived(3, 2).for_writing == 0);
}

}  // namespace mendfs::metaserver
