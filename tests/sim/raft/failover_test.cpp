// How long a group is without a leader.
#include <fmt/core.h>

#include <algorithm>
#include <catch2/catch.hpp>

#include "tests/sim/raft/group/sim_member.h"

namespace mendfs::sim {
namespace {

/// Of a disk that has other work, for each sync.
constexpr Duration kQuick = std::chrono::milliseconds(10);
/// A term or a vote takes two syncs, so up to 0.8 s.
constexpr Duration kSlow = std::chrono::milliseconds(400);

/// From the moment that `end` ends the leader, until another one serves.
template <class End>
Duration time_without_leader(std::uint64_t seed, std::size_t host_count, Duration sync_max, End end) {
  SimGroup group(seed, host_count);
  group.set_conditions({.sync_max = sync_max});
  std::vector<Host> all;
  for (Host host = 0; host < host_count; ++host) all.push_back(host);
  group.found(all);
  while (!group.leader()) group.step(group.now() + std::chrono::seconds(1));
  group.run_for(std::chrono::seconds(3) + std::chrono::milliseconds(group.random().below(100)));
  while (!group.leader()) group.step(group.now() + std::chrono::seconds(1));
  const Host old = group.leader().value();
  const Time begin = group.now();
  end(group, old);
  while (!group.leader() || *group.leader() == old) group.step(group.now() + std::chrono::seconds(1));
  return group.now() - begin;
}

template <class End>
std::vector<double> sorted_times(std::size_t host_count, Duration sync_max, End end) {
  std::vector<double> seconds;
  for (std::uint64_t seed = 1; seed <= 500; ++seed)
    seconds.push_back(static_cast<double>(time_without_leader(seed, host_count, sync_max, end).count()) / 1e9);
  std::sort(seconds.begin(), seconds.end());
  fmt::print("{} members: a new leader after {:.3f} s in the median, {:.3f} s at most\n", host_count,
             seconds[seconds.size() / 2], seconds.back());
  return seconds;
}

}  // namespace

TEST_CASE("a new leader serves within a second in the median, and two at most", "[failover]") {
  for (const std::size_t host_count : {3, 5}) {
    const std::vector<double> seconds =
        sorted_times(host_count, kQuick, [](SimGroup& group, Host leader) { group.kill(leader); });
    CHECK(seconds[seconds.size() / 2] < 1);
    CHECK(seconds.back() < 2);
  }
}

TEST_CASE("members with slow disks elect a leader too", "[failover]") {
  for (const std::size_t host_count : {3, 5}) {
    const std::vector<double> seconds =
        sorted_times(host_count, kSlow, [](SimGroup& group, Host leader) { group.kill(leader); });
    CHECK(seconds[seconds.size() / 2] < 3);
    CHECK(seconds.back() < 15);
  }
}

TEST_CASE("a leader sends a cold state without reading it on its loop", "[failover]") {
  constexpr std::uint64_t kNumbers = 2000;
  SimGroup group(1, 3);
  group.settings().checkpoint_bytes = 4096;
  group.found({0, 1, 2});
  group.run_for(std::chrono::seconds(5));
  group.kill(2);
  group.run_for(std::chrono::seconds(5));
  for (std::uint64_t number = 1; number <= kNumbers; ++number) {
    group.call(group.leader().value(), {.number = number}, [](std::optional<std::uint64_t>) {});
    group.run_for(std::chrono::milliseconds(5));
  }
  for (const Host host : {0, 1}) {
    group.kill(host);
    group.start(host);
  }
  group.run_for(std::chrono::seconds(5));
  const Host leader = group.leader().value();
  const SimKvFactory& stores = group.process(leader).kv();
  const std::uint64_t blocking_reads = stores.blocking_reads();
  const std::uint64_t loads = stores.loads();
  group.start(2);
  group.run_for(std::chrono::seconds(5));
  CHECK(stores.blocking_reads() == blocking_reads);
  CHECK(stores.loads() > loads);
  CHECK(group.leader() == leader);
  CHECK(group.member(2)->places().size() == kNumbers);
}

TEST_CASE("a leader that hands over leaves no gap", "[failover]") {
  const std::vector<double> seconds = sorted_times(3, kQuick, [](SimGroup& group, Host leader) {
    const Host next = (leader + 1) % 3;
    CHECK(group.member(leader)->ask([&](raft::Raft& raft) { return raft.transfer_to(group.id_of(next)); }).ok());
  });
  CHECK(seconds.back() < 0.1);
}

}  // namespace mendfs::sim
