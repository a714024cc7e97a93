#include "metaserver/api/admin_methods.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "answers/client_kind.h"
#include "metaserver/health/hosts.h"
#include "metaserver/undo/trash_status.h"
#include "protocol/common/timing.h"
#include "protocol/control/method_adder.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {

using rpc::Value;

namespace {

/// More files than that whose writer died are not counted one by one.
constexpr std::size_t kSizesCounted = 1000;

Task<Result<rpc::Value>> tell_mount_events(const SessionKeeper* sessions) {
  co_return rpc::to_value(sessions->events());
}

std::int64_t milliseconds(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

}  // namespace

void AdminMethods::add_to(rpc::MethodTable& methods) {
  const auto add = protocol::method_adder(methods, this);
  add("ring.status", "S:",
      "ring.status(): the dataservers (host, rack, disk; state up, rebuilding or down; blocks_left, rate, eta_s; "
      "blocks repaired; writes blocked, on whom, for how long), sessions, work left. Example: "
      "ring.status()['slots'][0]['state'] -> 'up'",
      &AdminMethods::status, Rights::Status);
  add("ring.health", "S:,S:i",
      "ring.health([seconds]): ring.status(), and in it the verdict: is_well, headline, findings (the worst first: "
      "level, "
      "about, title, advice), unreadable_files. It waits so long, or 1 s, for a new count of these. Example: "
      "ring.health()['verdict']['headline'] -> 'All is well'",
      &AdminMethods::status_with_verdict, Rights::Status);
  methods.add({.name = "mount.events",
               .signature = "S:",
               .help =
                   "mount.events(): mounts that were restarted after a crash, were upgraded, or vanished without an "
                   "unmount, since this metaserver leads. Example: mount.events()['events'][0]['what'] -> 'restarted'",
               .handler = [this](const Parameters&) { return tell_mount_events(&sessions_); },
               .rights = Rights::Status});
}

answers::Dataserver AdminMethods::describe_slot(Slot slot, const RingState& ring) const {
  const SlotView& view = leading_.map.watch()->view(slot);
  const SlotRecord& record = ring.slots[slot];
  std::uint64_t left = 0;
  std::uint64_t rate = 0;
  bool complete = true;
  bool no_source = false;
  answers::Dataserver out;
  if (view.last) {
    for (const protocol::RangeProgress& progress : view.last->ranges) {
      if (progress.complete) continue;
      complete = false;
      left += progress.blocks_left;
      rate += progress.blocks_per_second;
      no_source = no_source || progress.no_source;
    }
    answers::StoreFigures& store = out.store.emplace();
    store.blocks = view.last->blocks;
    store.blocks_mended = view.last->blocks_mended;
    store.total_bytes = view.last->total_bytes;
    store.free_bytes = view.last->free_bytes;
    store.stored_bytes = view.last->stored_bytes;
    if (view.last->disk_id != 0) store.disk = view.last->disk_id;
    if (view.last->whole_disk_id != 0) {
      store.whole_disk = view.last->whole_disk_id;
      store.whole_free_bytes = view.last->whole_free_bytes;
    }
    if (view.reachable && view.last->writes_blocked > 0)
      out.blocked = {view.last->writes_blocked, view.last->blocked_on, view.last->blocked_ms};
  }
  out.slot = slot;
  out.address = ring.cluster.addresses[slot];
  out.state = !view.is_up ? "down" : complete ? "up" : "rebuilding";
  out.since_ms = milliseconds(leading_.loop.now() - view.state_since);
  out.blocks_left = left;
  out.blocks_per_second = rate;
  if (left > 0 && rate > 0) out.eta_s = left / rate;
  out.no_source = no_source;
  out.rack = record.location.rack;
  DiskNames::Names names = health_.disk_names().of(slot, ring);
  out.directory = std::move(names.directory);
  out.unit = std::move(names.unit);
  out.is_volatile = record.location.is_volatile;
  out.leaving = ring.leaving.contains(slot);
  out.term = record.confirmed_term;
  out.writable = record.granted_term != 0 && record.confirmed_term == record.granted_term && view.reachable;
  out.generation = to_string(record.generation);
  if (!view.trouble.empty()) out.trouble = view.trouble;
  out.taken_out = view.is_taken_out;
  out.called_through = calls_.helper_of(slot);
  return out;
}

std::vector<answers::PlacementGroup> AdminMethods::describe_lists(const RingState& ring) const {
  std::set<std::uint32_t> in_pools;
  if (const Result<std::vector<PoolRecord>> pools = leading_.names.pools(); pools.ok())
    for (const PoolRecord& pool : *pools)
      for (const PoolRecord::Ring& one : pool.rings) in_pools.insert(ring_index(one.number));
  std::vector<answers::PlacementGroup> lists;
  for (const auto& [range, list] : ring.lists->lists()) {
    answers::PlacementGroup& group = lists.emplace_back();
    group.range = static_cast<std::uint32_t>(range);
    group.copies = list.copy_count;
    group.write_min = list.write_min;
    group.no_source = leading_.map.watch()->is_without_source(range, ring);
    group.takes_files = in_pools.contains(ring_index(range));
    group.holders = list.slots();
    for (const Slot slot : group.holders)
      if (leading_.map.watch()->is_source(slot, list, ring)) group.complete.push_back(slot);
  }
  return lists;
}

Result<answers::ClusterStatus> AdminMethods::describe_ring() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  MENDFS_TRY(const std::vector<OpenSessionInfo> open, leading_.names.open_sessions());
  MENDFS_TRY(const std::uint64_t inodes, leading_.names.inode_count());
  MENDFS_TRY(const std::vector<PendingRecovery> sizes, leading_.names.recoveries(0, kSizesCounted));
  answers::ClusterStatus out;
  const std::vector<std::string> hosts = ring ? host_names(*ring) : std::vector<std::string>();
  if (ring) {
    std::vector<std::uint64_t> range_counts(ring->slots.size());
    for (const auto& [range, list] : ring->lists->lists())
      for (const Holder& holder : list.holders) ++range_counts[holder.slot];
    for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
      if (ring->cluster.addresses[slot].empty()) continue;
      answers::Dataserver& described = out.slots.emplace_back(describe_slot(slot, *ring));
      described.host = hosts[slot];
      described.range_count = range_counts[slot];
    }
    for (const LostRange& range : ring->cluster.lost)
      out.lost_ranges.push_back(static_cast<std::uint32_t>(range.range));
  }
  for (const OpenSessionInfo& session : open)
    out.sessions.push_back({to_string(session.session), session.client_name,
                            milliseconds(sessions_.lease_left(session.session)),
                            answers::kind_name(session.client_kind)});
  out.host_count = count_named(hosts);
  if (ring) out.lists = describe_lists(*ring);
  out.cluster = ring ? to_string(ring->cluster.cluster) : std::string();
  out.drain_space_missing = ring ? health_.drain_space_missing(*ring) : 0;
  out.inodes = inodes;
  // ring.status is also answered while the conversion waits, and the names may be uncounted then.
  MENDFS_TRY(const bool are_counted, leading_.names.are_names_counted());
  if (ring && are_counted) {
    MENDFS_TRY(const FolderRecord root, leading_.names.folder(kRootInode));
    out.sums = {root.sums.bytes(), root.sums.files, root.sums.directories};
  }
  MENDFS_TRY(const TrashReach reach, trash_reach(leading_.names, leading_.map, leading_.loop.wall_now()));
  MENDFS_TRY(out.trash, describe_trash(leading_.names, reach));
  MENDFS_TRY(out.snapshots, health_.describe_snapshots());
  out.rescue = health_.describe_rescue();
  out.jobs = leading_.jobs.states();
  out.sizes_pending = sizes.size();
  out.cuts_pending = cuts_.pending_count();
  out.epoch = leading_.incarnation.epoch;
  out.index = leading_.member.applied();
  out.durable_index = leading_.member.applied();
  out.time_ns = leading_.loop.wall_now();
  out.read_only = leading_.read_only.reason();
  return out;
}

Task<Result<Value>> AdminMethods::status(Parameters) {
  MENDFS_CO_TRY(answers::ClusterStatus described, describe_ring());
  co_return rpc::to_value(described);
}

Task<Result<Value>> AdminMethods::status_with_verdict(Parameters parameters) {
  std::uint64_t seconds = 1;
  if (!parameters.empty()) {
    MENDFS_CO_TRY(seconds, rpc::as_integer(parameters, 0, "seconds"));
  }
  MENDFS_CO_TRY(answers::Verdict verdict, co_await health_.verdict(seconds));
  MENDFS_CO_TRY(answers::ClusterStatus described, describe_ring());
  described.verdict = std::move(verdict);
  co_return rpc::to_value(described);
}

std::string AdminMethods::health() const {
  std::size_t up = 0;
  std::size_t count = 0;
  if (const RingWatch* watch = leading_.map.watch()) {
    count = watch->slot_count();
    for (Slot slot = 0; slot < count; ++slot) up += watch->view(slot).reachable ? 1U : 0U;
  }
  return fmt::format("ok role=metaserver epoch={} dataservers={} reachable={} sessions={} read_only={}\n",
                     leading_.incarnation.epoch, count, up, sessions_.open_count(), leading_.read_only.is_on());
}

}  // namespace mendfs::metaserver
