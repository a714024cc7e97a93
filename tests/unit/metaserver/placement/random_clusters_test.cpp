// Placement on random clusters: 3 to 100 servers with disks of 1 to 8 times a size, in hosts and racks. With
// MENDFS_FIGURES set, the tests print what they have measured.
#include <fmt/core.h>

#include <catch2/catch.hpp>
#include <cmath>
#include <cstdlib>
#include <numeric>
#include <random>

#include "tests/unit/metaserver/placement/cluster_model.h"

namespace mendfs::metaserver {
namespace {

constexpr double kUnit = 100'000 * kMiB;

class RandomCluster {
 public:
  explicit RandomCluster(std::uint32_t seed) : random_(seed) {
    // As many with 3 to 17 servers as with more.
    const auto count = static_cast<std::size_t>(std::lround(3 * std::pow(100.0 / 3, below(1001) / 1000.0)));
    const std::uint32_t disks_max = 1 + below(6);
    const std::uint32_t rack_count = below(3) == 0 ? 2 + below(4) : 0;
    sizes_max_ = below(4) == 0 ? 1 : 8;
    for (std::uint32_t host = 0; disks.size() < count; ++host) {
      const std::string rack = rack_count == 0 ? "" : "r" + std::to_string(host % rack_count);
      for (std::uint32_t left = 1 + below(disks_max); left > 0 && disks.size() < count; --left)
        disks.push_back({.host = "h" + std::to_string(host), .size = any_size(), .rack = rack});
    }
    has_racks = rack_count > 0;
    setting.copy_count = 2 + below(2);
    setting.write_min = setting.copy_count;
  }
  double any_size() { return kUnit * (1 + below(sizes_max_)); }

  std::vector<ModelDisk> disks;
  Redundancy setting;
  bool has_racks = false;

 private:
  std::uint32_t below(std::uint32_t end) { return static_cast<std::uint32_t>(random_() % end); }
  std::mt19937 random_;
  std::uint32_t sizes_max_ = 1;
};

void print_figures(const char* what, std::vector<double> values) {
  if (std::getenv("MENDFS_FIGURES") == nullptr) return;
  std::ranges::sort(values);
  const auto at = [&](std::size_t percent) { return values[(values.size() - 1) * percent / 100]; };
  fmt::print("{} of {} clusters: least {:.3f}, 5 % {:.3f}, median {:.3f}, 95 % {:.3f}, most {:.3f}\n", what,
             values.size(), at(0), at(5), at(50), at(95), at(100));
}

/// What the first pool takes if its weights never change.
double reach_of_first_pool(ClusterModel& model) {
  std::vector<double> loads(model.servers.size());
  double sum = 0;
  for (const PoolRecord::Ring& ring : model.state.pools.front().rings) {
    sum += ring.weight;
    const std::vector<const HolderList*> columns = model.lists_of(ring.number);
    for (const HolderList* list : columns)
      for (const Holder& holder : list->holders)
        loads[holder.slot] += ring.weight / static_cast<double>(columns.size());
  }
  double reach = 1e30;
  for (Slot slot = 0; slot < loads.size(); ++slot)
    if (loads[slot] > 0) reach = std::min(reach, model.servers[slot].size / loads[slot] * sum);
  return reach / model.capacity();
}

}  // namespace

TEST_CASE("the first pool of any cluster keeps copies apart, is narrow and small, and reaches the space", "[random]") {
  std::vector<double> reaches;
  std::vector<double> ranges;
  for (std::uint32_t seed = 0; seed < 2000; ++seed) {
    const RandomCluster cluster(seed);
    CAPTURE(seed, cluster.disks.size(), cluster.setting.copy_count);
    ClusterModel model(cluster.disks, cluster.setting);
    const Topology topology(model.ring);
    const Crowding least = topology.least_crowding(cluster.setting.copy_count);
    std::map<std::uint32_t, std::set<Slot>> servers_of_rings;
    bool are_apart = true;
    for (const auto& [range, list] : model.lists().lists()) {
      are_apart = are_apart && topology.crowding(list.slots()) <= least;
      for (const Holder& holder : list.holders) servers_of_rings[ring_index(range)].insert(holder.slot);
    }
    CHECK(are_apart);
    CHECK(std::ranges::all_of(servers_of_rings, [](const auto& ring) { return ring.second.size() <= kRingWidthMax; }));
    ranges.push_back(static_cast<double>(model.lists().lists().size() * cluster.setting.copy_count) /
                     static_cast<double>(cluster.disks.size()));
    CHECK(ranges.back() <= 48);
    // What one rack, or a host that must take two copies, has too much is used later.
    if (cluster.has_racks || least.host_pairs > 0) continue;
    reaches.push_back(reach_of_first_pool(model));
    CHECK(reaches.back() >= 0.85);
  }
  print_figures("share of the space that the first pool reaches,", reaches);
  print_figures("ranges of a server,", ranges);
}

TEST_CASE("any cluster is filled to nine tenths, and is quiet then", "[random]") {
  std::vector<double> reaches;
  std::vector<double> moves;
  std::vector<double> ranges;
  for (std::uint32_t seed = 0; seed < 200; ++seed) {
    const RandomCluster cluster(seed);
    CAPTURE(seed, cluster.disks.size(), cluster.setting.copy_count, cluster.has_racks);
    ClusterModel model(cluster.disks, cluster.setting);
    const double capacity = model.capacity();
    model.fill(capacity / 3000, capacity / 40);
    reaches.push_back(model.written / capacity);
    CHECK(reaches.back() >= 0.9);
    CHECK(model.settle());
    CHECK(model.is_whole());
    moves.push_back(model.moved / model.written);
    ranges.push_back(static_cast<double>(model.lists().lists().size() * cluster.setting.copy_count) /
                     static_cast<double>(cluster.disks.size()));
    CHECK(ranges.back() <= 48);
  }
  print_figures("share of the space that is filled,", reaches);
  print_figures("bytes moved for each one written,", moves);
  print_figures("ranges of a server when full,", ranges);
}

TEST_CASE("a server that joins is given about its part, and little else moves", "[random]") {
  std::vector<double> moves;
  std::vector<double> reaches;
  for (std::uint32_t seed = 1000; seed < 1100; ++seed) {
    RandomCluster cluster(seed);
    CAPTURE(seed, cluster.disks.size(), cluster.setting.copy_count, cluster.has_racks);
    ClusterModel model(cluster.disks, cluster.setting);
    // Otherwise a copy of everything may have to move apart.
    if (Topology(model.ring).least_crowding(cluster.setting.copy_count).rack_pairs > 0) continue;
    const double capacity = model.capacity();
    model.fill(capacity / 3000, capacity / 40, capacity * 0.6);
    REQUIRE(model.settle());
    model.moved = model.fullest_after_a_move = 0;
    const Slot slot = model.add({.host = "new", .size = cluster.any_size(), .rack = cluster.disks.front().rack});
    REQUIRE(model.settle());
    CHECK(model.count_sharing_a_host() == 0);
    CHECK(model.fullest_after_a_move <= 15.0 / 16);
    // It is as full as the others when it has that much.
    moves.push_back(model.moved / (0.6 * model.servers[slot].size));
    CHECK(moves.back() <= 2);
    model.fill(capacity / 3000, capacity / 40);
    reaches.push_back(model.written / model.capacity());
    CHECK(reaches.back() >= 0.9);
  }
  print_figures("bytes moved for each one of the new server's part,", moves);
  print_figures("share of the space that is filled afterwards,", reaches);
}

}  // namespace mendfs::metaserver
