// A cluster for tests of the plan who holds what: dataservers that fail, fetch and answer heartbeats, half a second at
// a time. It fails the test when a change of lists would lose data.
#pragma once

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <numeric>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/placement/holder_plan.h"
#include "metaserver/placement/primaries.h"

namespace mendfs::metaserver {

/// Dataservers as the metaserver sees them, and what they really have.
class HolderModel {
 public:
  struct Server {
    enum class State { Up, Dead, Hangs, Blocks } state = State::Up;
    std::uint64_t size = 1000U << 20;
    std::uint64_t range_bytes = 0;        // what it says of each of its ranges
    std::map<Range, int> to_fetch;        // steps until it has everything of the range; absent: it has nothing of it
    std::map<Range, std::uint64_t> list;  // of the heartbeat before
    std::set<Range> behind;               // it had everything, until it lost power
    std::uint64_t disk_ms = 0;            // what a request takes; it says so only while it holds something
    std::uint64_t oldest_ms = 0;          // of a request that has not ended
    std::uint64_t dead_bytes = 0;
    std::uint64_t dead_bytes_a_step = 0;  // what is overwritten
  };

  HolderModel(Slot count, std::uint32_t copies, std::uint32_t write_min, PlanOptions options = {})
      : servers(count), plan(options), watch_(count, now) {
    std::vector<Slot> all(count);
    std::iota(all.begin(), all.end(), 0U);
    for (HolderList& list : first_lists((RingNumber{1} << kEpochShift) | 1, all, copies, write_min))
      lists.update(std::move(list));
    for (Slot slot = 0; slot < count; ++slot) {
      ring.cluster.addresses.push_back("host:" + std::to_string(slot));
      ring.slots.push_back({.generation = {1, slot + 1},
                            .born_generation = {1, slot + 1},
                            .confirmed_term = 5,
                            .granted_term = 5,
                            .granted_to = {2, slot + 1}});
      for (const Range range : lists.ranges_of(slot)) servers[slot].to_fetch[range] = 0;
    }
  }

  bool is_complete(Slot slot, Range range) const {
    const auto found = servers[slot].to_fetch.find(range);
    return found != servers[slot].to_fetch.end() && found->second == 0 && !servers[slot].behind.contains(range);
  }
  /// And it is back at once.
  void cut_power(Slot slot) {
    for (const auto& [range, left] : servers[slot].to_fetch)
      if (left == 0) servers[slot].behind.insert(range);
  }
  bool answers(Slot slot) const {
    return servers[slot].state == Server::State::Up || servers[slot].state == Server::State::Blocks;
  }
  bool has_source(const HolderList& list) const {
    return std::any_of(list.holders.begin(), list.holders.end(),
                       [&](const Holder& holder) { return is_complete(holder.slot, list.range); });
  }

  /// Half a second of heartbeats, fetching and decisions. How many lists have changed.
  std::size_t step() {
    now += std::chrono::milliseconds(500);
    for (Slot slot = 0; slot < servers.size(); ++slot) call(slot);
    for (const auto& [range, list] : lists.lists())
      for (const Holder& holder : list.holders) fetch(holder.slot, list);
    ring.lists = std::make_shared<const HolderTable>(lists);
    std::vector<SetHolders::Change> changes = plan.next(ring, watch_, now);
    if (changes.empty())
      if (auto change = primary_plan.next(ring, watch_, now)) changes.push_back(*change);
    if (!changes.empty()) primary_plan.restart();
    for (const SetHolders::Change& change : changes) apply(change);
    return changes.size();
  }
  std::size_t run(Duration duration) {
    std::size_t changes = 0;
    for (const Time end = now + duration; now < end;) changes += step();
    return changes;
  }
  /// All copies are there, and nobody has one too many.
  bool is_whole() const {
    return std::all_of(lists.lists().begin(), lists.lists().end(), [&](const auto& known) {
      const HolderList& list = known.second;
      return list.holders.size() == list.copy_count &&
             std::all_of(list.holders.begin(), list.holders.end(),
                         [&](const Holder& holder) { return is_complete(holder.slot, list.range); });
    });
  }
  std::vector<Slot> holders(std::uint32_t range) const { return lists.find(Range{range})->slots(); }
  void add_server() {
    const Slot slot = static_cast<Slot>(servers.size());
    servers.emplace_back();
    ring.cluster.addresses.push_back("host:" + std::to_string(slot));
    ring.slots.push_back({.generation = {1, slot + 1},
                          .born_generation = {},
                          .confirmed_term = 5,
                          .granted_term = 5,
                          .granted_to = {2, slot + 1}});
    watch_.grow(servers.size(), now);
  }

  std::vector<Server> servers;
  std::set<Slot> cut_off;  // from each other
  bool is_written = true;
  HolderTable lists;
  RingState ring;
  HolderPlan plan;
  PrimaryPlan primary_plan;
  Time now{std::chrono::seconds(100)};

 private:
  void call(Slot slot) {
    Server& server = servers[slot];
    // The call that was on its way when it stopped ends in silence, whoever is called from then on.
    if (server.state == Server::State::Hangs) {
      if (now >= watch_.view(slot).answered + std::chrono::seconds(2))
        watch_.missed(slot, {ErrorCode::OutcomeUnknown, "silent"}, now);
      return;
    }
    if (plan.not_to_be_called().contains(slot)) return;
    if (server.state == Server::State::Dead)
      return watch_.missed(slot, {ErrorCode::Unavailable, Reason::NobodyListens, "nobody listens there"}, now);
    protocol::HeartbeatReply reply;
    reply.identity.generation = {1, slot + 1};
    reply.start_id = {2, slot + 1};
    reply.disk_id = slot;
    reply.total_bytes = server.size;
    reply.stored_bytes = server.range_bytes * lists.ranges_of(slot).size();
    reply.free_bytes = server.size - reply.stored_bytes;
    reply.dead_bytes = server.dead_bytes += server.dead_bytes_a_step;
    if (is_written) reply.log_synced = static_cast<std::uint64_t>(now.count());
    if (server.oldest_ms > 0 || (server.disk_ms > 0 && !lists.ranges_of(slot).empty()))
      reply.slow_disk = protocol::SlowDisk{"/disk", server.disk_ms, server.oldest_ms};
    for (const auto& [range, left] : server.to_fetch) {
      const HolderList& list = *lists.find(range);
      if (!list.has(slot)) {
        reply.left.push_back(range);
        continue;
      }
      protocol::RangeProgress progress;
      progress.range = range;
      progress.bytes = server.range_bytes;
      progress.behind = server.behind.contains(range);
      progress.complete = left == 0 && !progress.behind;
      progress.list = std::exchange(server.list[range], list.number);  // it learns of a list a moment later
      reply.ranges.push_back(progress);
      if (list.primary() != slot) continue;
      for (const Holder& holder : list.holders) {
        const bool is_cut_off = cut_off.contains(slot) && cut_off.contains(holder.slot) && holder.slot != slot;
        if (servers[holder.slot].state == Server::State::Up && !is_cut_off) continue;
        reply.writes_blocked = 1;
        reply.blocked_on = holder.slot;
        reply.blocked_ms = 1500;
      }
    }
    watch_.heard(slot, std::move(reply), now);
  }
  void fetch(Slot slot, const HolderList& list) {
    int& left = servers[slot].to_fetch.try_emplace(list.range, 6).first->second;
    if (left > 0 && answers(slot) && has_source_that_answers(list)) --left;
    // One that is behind needs a complete one, or all others.
    const bool can_ask_all = std::all_of(list.holders.begin(), list.holders.end(),
                                         [&](const Holder& holder) { return answers(holder.slot); });
    if (answers(slot) && (has_source_that_answers(list) || can_ask_all)) servers[slot].behind.erase(list.range);
  }
  bool is_one_behind(const HolderList& list) const {
    return std::any_of(list.holders.begin(), list.holders.end(),
                       [&](const Holder& holder) { return servers[holder.slot].behind.contains(list.range); });
  }
  /// Those who leave.
  bool are_given_up(const HolderList& before, const HolderList& list) const {
    return std::all_of(before.holders.begin(), before.holders.end(), [&](const Holder& holder) {
      return list.has(holder.slot) || (ring.leaving.contains(holder.slot) && !answers(holder.slot));
    });
  }
  bool has_source_that_answers(const HolderList& list) const {
    return std::any_of(list.holders.begin(), list.holders.end(), [&](const Holder& holder) {
      return answers(holder.slot) && is_complete(holder.slot, list.range);
    });
  }
  void apply(const SetHolders::Change& change) {
    HolderList list = *lists.find(change.range);
    REQUIRE(list.number == change.seen);
    REQUIRE_FALSE(change.holders.empty());
    const HolderList before = list;
    list.number = ++number_;
    list.holders.clear();
    for (const Slot slot : change.holders) {
      REQUIRE_FALSE(list.has(slot));
      const Holder* held = before.find(slot);
      list.holders.push_back({slot, held != nullptr ? held->since : list.number});
      // Others write on without those that are not in the list: they have something to fetch when they come.
      if (held == nullptr) {
        servers[slot].to_fetch[list.range] = servers[slot].to_fetch.contains(list.range) ? 2 : 6;
        servers[slot].behind.erase(list.range);
      }
    }
    INFO("range " << static_cast<std::uint32_t>(list.range) << " after " << now.count() / 1'000'000 << " ms");
    const bool is_enough = list.holders.size() >= std::min<std::size_t>(list.write_min, before.holders.size());
    if (!has_source(list)) REQUIRE(is_one_behind(list));
    if (!has_source(list) || !is_enough) REQUIRE(are_given_up(before, list));
    lists.update(std::move(list));
  }

  RingWatch watch_;
  std::uint64_t number_ = 100;
};

}  // namespace mendfs::metaserver
