// A cluster with hosts and disks, for tests of where data goes: files are written, dataservers come and go, and the
// plans decide, a second at a time. It fails the test when a plan breaks one of its rules.
#pragma once

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/placement/holder_plan.h"
#include "metaserver/placement/pool_plan.h"
#include "metaserver/placement/ring_design.h"

namespace mendfs::metaserver {

constexpr double kMiB = 1 << 20;

struct ModelDisk {
  std::string host;
  double size = 0;
  std::string rack = {};
  bool is_volatile = false;
};

class ClusterModel {
 public:
  struct Server {
    double size = 0;
    double used = 0;
    bool is_up = true;
    std::set<Range> complete;
  };

  explicit ClusterModel(const std::vector<ModelDisk>& disks, Redundancy setting_in = {})
      : setting(setting_in), watch(0, now), holder_plan_(options), pool_plan_(options) {
    std::vector<protocol::ReserveReply> told;
    for (const ModelDisk& disk : disks) {
      const Slot slot = join(disk);
      ring.slots[slot].born_generation = ring.slots[slot].generation;
      protocol::ReserveReply& reply = told.emplace_back();
      reply.location = ring.slots[slot].location;
      reply.total_bytes = reply.free_bytes = static_cast<std::uint64_t>(disk.size);
      reply.disk_id = slot;
    }
    apply(SetPool{.setting = setting, .kept = {}, .added = first_pool(options, setting, told)});
    call_all();
  }

  /// As `mend server add`.
  Slot add(const ModelDisk& disk) {
    const Slot slot = join(disk);
    call_all();
    if (const std::optional<SetPool> pool = pool_plan_.grow_now(setting, state, ring, watch)) apply(*pool);
    return slot;
  }

  /// A second of copying, heartbeats and decisions. How many commands there were.
  std::size_t step() {
    now += std::chrono::seconds(1);
    for (const auto& [range, list] : lists_.lists()) fetch(list);
    call_all();
    const std::vector<Command::Body> commands = pool_plan_.next(state, ring, watch, now);
    const std::vector<SetHolders::Change> changes = holder_plan_.next(ring, watch, now);
    for (const SetHolders::Change& change : changes) apply(change);
    for (const Command::Body& command : commands) {
      if (const auto* pool = std::get_if<SetPool>(&command)) apply(*pool);
      if (const auto* ends = std::get_if<EndRings>(&command)) apply(*ends);
    }
    publish();
    return commands.size() + changes.size();
  }
  std::size_t run(int seconds) {
    std::size_t count = 0;
    for (int i = 0; i < seconds; ++i) count += step();
    return count;
  }
  /// Until nothing has happened for longer than any plan waits. Whether that came about.
  bool settle() {
    for (int quiet = 0, seconds = 0; seconds < 2000; ++seconds) {
      quiet = step() == 0 ? quiet + 1 : 0;
      if (quiet > 22) return true;
    }
    return false;
  }

  RingNumber make_file() {
    const RingNumber number = state.pools.front().ring_for(++inode_);
    ++state.rings[ring_index(number)].use.files;
    return number;
  }
  std::vector<const HolderList*> lists_of(RingNumber number) const {
    std::vector<const HolderList*> found;
    for (const Range range : AllRanges(range_at(0, number), state.rings[ring_index(number)].record.column_count))
      found.push_back(lists_.find(range));
    return found;
  }
  /// False: a holder is full or down, and nothing was written.
  bool append(RingNumber number, double size) {
    const std::vector<const HolderList*> columns = lists_of(number);
    const double part = size / static_cast<double>(columns.size());
    std::map<Slot, double> more;
    for (const HolderList* list : columns) {
      if (list->holders.size() < list->write_min) return false;
      for (const Holder& holder : list->holders) more[holder.slot] += part;
    }
    for (const auto& [slot, wanted] : more)
      if (!servers[slot].is_up || servers[slot].used + wanted > servers[slot].size) return false;
    for (const HolderList* list : columns) {
      bytes_[list->range] += part;
      for (const Holder& holder : list->holders)
        if (servers[holder.slot].complete.contains(list->range)) servers[holder.slot].used += part;
    }
    written += size;
    return true;
  }
  /// Writes files until `written` is `limit`, or one has waited for space as long as a mount does.
  void fill(double file_size, double per_second, double limit = 1e30) {
    for (double due = per_second; written < limit; due -= file_size) {
      if (!write(make_file(), file_size)) return;
      for (; due <= 0; due += per_second) step();
    }
  }
  bool write(RingNumber number, double size) {
    for (int waited = 0; waited < 10; ++waited) {
      if (append(number, size)) return true;
      step();
    }
    return false;
  }
  void delete_all() {
    for (PoolState::Ring& each : state.rings) each.use.files = 0;
    for (Server& server : servers) server.used = 0;
    bytes_.clear();
    written = 0;
  }

  /// What the disks can hold with each copy on another host and in another rack, as far as there are so many.
  double capacity() const {
    std::vector<Slot> all;
    std::vector<double> sizes;
    for (Slot slot = 0; slot < servers.size(); ++slot) {
      all.push_back(slot);
      sizes.push_back(servers[slot].size);
    }
    return Topology(ring).writable_by_racks(setting.copy_count, all, sizes);
  }
  bool is_whole() const {
    return std::ranges::all_of(lists_.lists(), [this](const auto& known) {
      const auto is_complete = [&](const Holder& holder) {
        return servers[holder.slot].is_up && servers[holder.slot].complete.contains(known.first);
      };
      return known.second.holders.size() == setting.copy_count &&
             std::ranges::all_of(known.second.holders, is_complete);
    });
  }
  const HolderTable& lists() const { return lists_; }
  const RepairWaits& waits() const { return holder_plan_.waits(); }
  std::size_t count_sharing_a_host() const {
    const Topology topology(ring);
    const auto shares_host = [&](const auto& known) { return topology.shares_host(known.second); };
    return static_cast<std::size_t>(std::ranges::count_if(lists_.lists(), shares_host));
  }
  std::size_t most_ranges_of_a_server() const {
    return std::ranges::max(servers, {}, [](const Server& server) { return server.complete.size(); }).complete.size();
  }
  void apply(const SetHolders::Change& change) {
    const HolderList before = *lists_.find(change.range);
    REQUIRE(before.number == change.seen);
    const Topology topology(ring);
    REQUIRE(topology.count_hosts(change.holders) >=
            std::min(topology.hosts_needed(setting.write_min), topology.count_hosts(before.slots())));
    REQUIRE(
        std::ranges::any_of(change.holders, [&](Slot slot) { return servers[slot].complete.contains(change.range); }));
    HolderList list{change.range, ++list_number_, before.copy_count, before.write_min, {}};
    for (const Slot slot : change.holders) list.holders.push_back({slot, before.has(slot) ? 0 : list.number});
    for (const Holder& holder : before.holders)
      if (!list.has(holder.slot) && servers[holder.slot].complete.erase(list.range) > 0)
        servers[holder.slot].used -= bytes_[list.range];
    lists_.update(std::move(list));
    publish();
  }

  const Redundancy setting;
  const PlanOptions options;
  Time now{std::chrono::seconds(100)};
  std::vector<Server> servers;
  RingState ring;
  RingWatch watch;
  PoolState state;
  double written = 0;
  double moved = 0;
  double fullest_after_a_move = 0;  // share of the disk

 private:
  Slot join(const ModelDisk& disk) {
    const auto slot = static_cast<Slot>(servers.size());
    servers.emplace_back().size = disk.size;
    ring.cluster.addresses.push_back(disk.host + ":" + std::to_string(slot));
    SlotRecord& record = ring.slots.emplace_back();
    record.generation = {1, slot + 1};
    record.confirmed_term = record.granted_term = 5;
    record.granted_to = {2, slot + 1};
    record.location = {.host = disk.host, .rack = disk.rack, .is_volatile = disk.is_volatile};
    watch.grow(servers.size(), now);
    return slot;
  }
  void publish() {
    if (!ring.lists || ring.lists->newest() != lists_.newest())
      ring.lists = std::make_shared<const HolderTable>(lists_);
  }
  void call_all() {
    for (Slot slot = 0; slot < servers.size(); ++slot) {
      const Server& server = servers[slot];
      if (!server.is_up) {
        watch.missed(slot, {ErrorCode::OutcomeUnknown, "silent"}, now);
        continue;
      }
      protocol::HeartbeatReply reply;
      reply.identity.generation = {1, slot + 1};
      reply.start_id = {2, slot + 1};
      reply.disk_id = slot;
      reply.total_bytes = static_cast<std::uint64_t>(server.size);
      reply.stored_bytes = static_cast<std::uint64_t>(std::clamp(server.used, 0.0, server.size));
      reply.free_bytes = reply.total_bytes - reply.stored_bytes;
      for (const Range range : server.complete) {
        reply.ranges.push_back({.range = range,
                                .complete = true,
                                .list = lists_.find(range)->number,
                                .bytes = static_cast<std::uint64_t>(bytes_[range])});
      }
      watch.heard(slot, std::move(reply), now);
    }
  }
  /// A copy takes a second or two.
  void fetch(const HolderList& list) {
    for (const Holder& holder : list.holders) {
      Server& server = servers[holder.slot];
      if (!server.is_up || server.complete.contains(list.range)) continue;
      if (fetching_.emplace(list.range, holder.slot).second) continue;
      fetching_.erase({list.range, holder.slot});
      if (server.used + bytes_[list.range] > server.size) continue;
      server.complete.insert(list.range);
      server.used += bytes_[list.range];
      moved += bytes_[list.range];
      fullest_after_a_move = std::max(fullest_after_a_move, server.used / server.size);
    }
  }
  void apply(const SetPool& command) {
    PoolRecord pool{.setting = setting, .rings = command.kept};
    const Topology topology(ring);
    for (const NewRing& made : command.added) {
      const RingNumber number = state.rings.size() + 1;
      PoolState::Ring& added = state.rings.emplace_back();
      added.record = {.number = number,
                      .servers = {},
                      .copy_count = setting.copy_count,
                      .write_min = setting.write_min,
                      .column_count = static_cast<std::uint32_t>(made.columns.size())};
      added.use = RingUse{.files = 0, .directories = number == 1 ? 1U : 0U};
      pool.rings.push_back({.number = number, .weight = made.weight});
      REQUIRE(made.columns.size() <= kRingWidthMax);
      ++list_number_;
      for (std::uint32_t column = 0; column < made.columns.size(); ++column) {
        const std::vector<Slot>& holders = made.columns[column];
        REQUIRE(std::set<Slot>(holders.begin(), holders.end()).size() == setting.copy_count);
        REQUIRE(topology.count_hosts(holders) >= topology.hosts_needed(setting.write_min));
        HolderList list{range_at(column, number), list_number_, setting.copy_count, setting.write_min, {}};
        for (const Slot slot : holders) {
          list.holders.push_back({slot, list.number});
          servers[slot].complete.insert(list.range);
        }
        lists_.update(std::move(list));
      }
    }
    REQUIRE_FALSE(pool.rings.empty());
    state.pools = {std::move(pool)};
    publish();
  }
  void apply(const EndRings& command) {
    for (const RingNumber number : command.rings) {
      PoolState::Ring& ending = state.rings[ring_index(number)];
      REQUIRE(ending.use.files == 0);
      REQUIRE_FALSE(state.pools.front().has(number));
      ending.record.has_ended = true;
      ++list_number_;
      for (const Range range : AllRanges(range_at(0, number), ending.record.column_count)) {
        lists_.update({range, list_number_, setting.copy_count, setting.write_min, {}});
        for (Server& server : servers) server.complete.erase(range);
      }
    }
  }

  HolderPlan holder_plan_;
  PoolPlan pool_plan_;
  HolderTable lists_;
  std::map<Range, double> bytes_;
  std::set<std::pair<Range, Slot>> fetching_;
  std::uint64_t list_number_ = 0;
  InodeNumber inode_ = 0;
};

/// Hosts h0, h1, ..., each with these disks.
inline std::vector<ModelDisk> hosts_with(int host_count, const std::vector<double>& mebibytes) {
  std::vector<ModelDisk> disks;
  for (int host = 0; host < host_count; ++host)
    for (const double size : mebibytes) disks.push_back({.host = "h" + std::to_string(host), .size = size * kMiB});
  return disks;
}

}  // namespace mendfs::metaserver
