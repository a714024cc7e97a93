#include "metaserver/namespace/tables/rings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include "block/holders.h"
#include "block/placement.h"
#include "block/types.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/cluster.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/pools.h"
#include "metaserver/namespace/tables/ring_use.h"

namespace mendfs::metaserver {
namespace {

/// Of a filesystem that knew no other ring yet: as its root directory was made.
Result<std::optional<RingRecord>> first_ring(State& state) {
  MENDFS_TRY(const std::optional<ClusterRecord> cluster, state.get_record<ClusterRecord>(keys::cluster()));
  if (!cluster) return std::optional<RingRecord>();
  MENDFS_TRY(const InodeRecord root, load_inode(state, kRootInode));
  const Layout& layout = root.attributes.layout;
  RingRecord ring{.number = cluster->ring,
                  .servers = {},
                  .block_size = layout.block_size,
                  .copy_count = layout.copy_count,
                  .write_min = layout.copy_count};
  for (Slot slot = 0; slot < cluster->addresses.size(); ++slot) ring.servers.push_back(slot);
  return std::optional(std::move(ring));
}

/// A list that wants fewer copies than its ring did, or has no holders, takes the ring along.
Result<void> store_with_ring(State& state, const HolderList& list) {
  state.put_record(keys::holders(list.range), list);
  MENDFS_TRY(std::optional<RingRecord> ring, load_ring(state, ring_index(list.range)));
  if (!ring || (ring->copy_count <= list.copy_count && ring->has_ended == list.holders.empty())) return {};
  MENDFS_TRY_VOID(take_out_of_pool(state, *ring));
  ring->has_ended = list.holders.empty();
  if (ring->copy_count > list.copy_count) {
    ring->copy_count = list.copy_count;
    ring->write_min = list.write_min;
  }
  store_ring(state, *ring);
  return {};
}

Result<void> check_holders(const SetHolders::Change& change, const HolderTable& lists, const ClusterRecord& cluster) {
  const HolderList* present = lists.find(change.range);
  if (present == nullptr) return Error{ErrorCode::InvalidArgument, "there is no such placement group"};
  if (present->number != change.seen)
    return Error{ErrorCode::Stale, "the placement group has other replicas meanwhile"};
  const std::set<Slot> distinct(change.holders.begin(), change.holders.end());
  if (distinct.size() != change.holders.size()) return Error{ErrorCode::InvalidArgument, "a replica is named twice"};
  if (std::none_of(distinct.begin(), distinct.end(), [&](Slot slot) { return present->has(slot); }))
    return Error{ErrorCode::InvalidArgument, "no replica of the placement group stays"};
  for (const Slot slot : distinct) MENDFS_TRY_VOID(check_server(cluster, slot));
  return {};
}

}  // namespace

Result<void> begin_following(Context& context, InodeNumber folder, std::optional<StorageSetting> before) {
  const std::string key = keys::following(folder);
  MENDFS_TRY(std::optional<FollowingRecord> record, context.state.get_record<FollowingRecord>(key));
  if (!record) record.emplace();
  record->since = context.index;
  if (before && std::ranges::count(record->before, *before) == 0) record->before.push_back(*before);
  context.state.put_record(key, *record);
  return {};
}

Result<bool> are_set_alike(State& state, const protocol::Attributes& one, const protocol::Attributes& other) {
  if (one.layout.block_size != other.layout.block_size || one.layout.stripe_blocks != other.layout.stripe_blocks ||
      one.inherited != other.inherited)
    return false;
  if (one.layout.ring == other.layout.ring) return true;
  MENDFS_TRY(const std::optional<RingRecord> first, load_ring(state, ring_index(one.layout.ring)));
  MENDFS_TRY(const std::optional<RingRecord> second, load_ring(state, ring_index(other.layout.ring)));
  return first && second && first->copy_count == second->copy_count && first->write_min == second->write_min;
}

Layout layout_of(const RingRecord& ring, std::uint32_t stripe_blocks) {
  return {.ring = ring.number,
          .slot_count = ring.servers.empty() ? ring.column_count : static_cast<std::uint32_t>(ring.servers.size()),
          .start = 0,
          .block_size = ring.block_size,
          .copy_count = ring.copy_count,
          .stripe_blocks = stripe_blocks};
}

Result<std::optional<RingRecord>> load_ring(State& state, std::uint32_t index) {
  MENDFS_TRY(std::optional<RingRecord> ring, state.get_record<RingRecord>(keys::ring(index)));
  return ring || index > 0 ? std::move(ring) : first_ring(state);
}

Result<std::vector<RingRecord>> load_rings(State& state) {
  std::vector<RingRecord> rings;
  for (std::uint32_t index = 0;; ++index) {
    MENDFS_TRY(std::optional<RingRecord> ring, load_ring(state, index));
    if (!ring) return rings;
    rings.push_back(std::move(*ring));
  }
}

Result<RingRecord> find_ring(State& state, RingNumber number) {
  MENDFS_TRY(std::optional<RingRecord> ring, load_ring(state, ring_index(number)));
  if (!ring || ring->number != number) return Error{ErrorCode::InvalidArgument, "there is no such stripe set"};
  return std::move(*ring);
}

void store_ring(State& state, const RingRecord& ring) { state.put_record(keys::ring(ring_index(ring.number)), ring); }

Result<HolderTable> load_lists(State& state) {
  HolderTable lists;
  MENDFS_TRY(const std::vector<RingRecord> rings, load_rings(state));
  for (const RingRecord& ring : rings)
    for (HolderList& list : first_lists(ring.number, ring.servers, ring.copy_count, ring.write_min, ring.first_list))
      lists.update(std::move(list));
  bool readable = true;
  const std::string prefix(1, keys::kHoldersTag);
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view, std::string_view value) {
    Result<HolderList> list = unpack<HolderList>(value);
    readable = list.ok();
    if (readable) lists.update(std::move(*list));
    return readable;
  }));
  if (!readable) return state.damaged("the metadata store holds a replica set that cannot be read");
  return lists;
}

Result<Layout> layout_for_new(State& state, const Layout& layout) {
  Layout newest = layout;
  for (;;) {
    MENDFS_TRY(const std::optional<RingRecord> ring, state.get_record<RingRecord>(keys::ring(ring_index(newest.ring))));
    if (!ring || ring->successor == 0) return newest;
    MENDFS_TRY(const std::optional<RingRecord> successor,
               state.get_record<RingRecord>(keys::ring(ring_index(ring->successor))));
    if (!successor) return state.damaged("the metadata store lacks a stripe set");
    newest = layout_of(*successor, layout.stripe_blocks);
  }
}

Result<void> keep_first_ring(State& state) {
  MENDFS_TRY(const std::optional<RingRecord> ring, load_ring(state, 0));
  if (ring) store_ring(state, *ring);
  return {};
}

Result<void> add_ring(State& state, RingRecord& ring) {
  MENDFS_TRY(Counters counters, load_counters(state));
  MENDFS_TRY(const std::vector<RingRecord> rings, load_rings(state));
  ring.number = counters.epoch << kEpochShift | (rings.size() + 1);
  MENDFS_TRY_VOID(check_layout(layout_of(ring)));
  if (ring.write_min < 1 || ring.write_min > ring.copy_count)
    return Error{ErrorCode::InvalidArgument, "a write needs 1 to as many copies as a file has"};
  // What is there from the beginning is complete, and needs no number.
  if (!rings.empty()) ring.first_list = next_term(counters);
  store_counters(state, counters);
  store_ring(state, ring);
  return {};
}

Body apply_body(Context& context, const SetHolders& command) {
  MENDFS_TRY(const ClusterRecord cluster, load_cluster(context.state));
  MENDFS_TRY(const HolderTable lists, load_lists(context.state));
  MENDFS_TRY(Counters counters, load_counters(context.state));
  for (const SetHolders::Change& change : command.changes) {
    MENDFS_TRY_VOID(check_holders(change, lists, cluster));
    HolderList list = *lists.find(change.range);
    list.number = next_term(counters);
    list.holders.clear();
    for (const Slot slot : change.holders) {
      const Holder* before = lists.find(change.range)->find(slot);
      list.holders.push_back({.slot = slot, .since = before != nullptr ? before->since : list.number});
    }
    context.state.put_record(keys::holders(change.range), list);
  }
  store_counters(context.state, counters);
  return done();
}

namespace {

/// Those that have joined since get a slot.
Result<void> take_addresses(State& state, ClusterRecord& cluster, const std::vector<std::string>& addresses) {
  if (addresses.size() < cluster.addresses.size()) return {};
  for (Slot slot = 0; slot < addresses.size(); ++slot) {
    if (slot == cluster.addresses.size()) {
      state.put_record(keys::slot(slot), SlotRecord{});
      cluster.addresses.emplace_back();
    }
    const std::string before = std::exchange(cluster.addresses[slot], addresses[slot]);
    if (!before.empty() && before != addresses[slot]) MENDFS_TRY_VOID(keep_former_address(state, slot, before));
    if (addresses[slot].empty()) state.remove(keys::leaving(slot));
  }
  return {};
}

Result<void> take_store(State& state, const TakeRing::Store& store) {
  MENDFS_TRY(std::optional<SlotRecord> record, state.get_record<SlotRecord>(keys::slot(store.slot)));
  if (!record) return Error{ErrorCode::InvalidArgument, fmt::format("there is no dataserver {}", store.slot)};
  record->generation = store.generation;
  record->confirmed_term = std::max(record->confirmed_term, store.confirmed_term);
  if (record->granted_term < record->confirmed_term) {
    record->granted_term = record->confirmed_term;
    record->granted_to = {};
  }
  state.put_record(keys::slot(store.slot), *record);
  return {};
}

/// Each ring up to the highest one gets a record, and each copy a holder, so wild numbers would take all memory.
Result<void> check_list_numbers(const std::vector<HolderList>& lists, std::size_t ring_count) {
  // Rings are numbered without gaps, and dataservers keep the lists of ended ones too. So a cluster of any age has a
  // list for each forgotten ring, and this is only a margin. No real log exceeds it, so it needs no level.
  constexpr std::size_t kUnlistedRingsMax = 4096;
  for (const HolderList& list : lists) {
    if (ring_index(list.range) >= ring_count + lists.size() + kUnlistedRingsMax)
      return Error{
          ErrorCode::InvalidArgument,
          fmt::format("a replica set names stripe set {}, far beyond all that are known", ring_index(list.range))};
    if (list.copy_count < 1 || list.copy_count > kSlotCountMax)
      return Error{ErrorCode::InvalidArgument,
                   fmt::format("a replica set has 1 to {} copies, not {}", kSlotCountMax, list.copy_count)};
  }
  return {};
}

/// Rings that this metadata has forgotten keep their numbers, and nothing new is made there.
Result<void> keep_forgotten_rings(State& state, const std::vector<HolderList>& lists) {
  MENDFS_TRY(const std::vector<RingRecord> rings, load_rings(state));
  MENDFS_TRY_VOID(check_list_numbers(lists, rings.size()));
  const RingNumber first = rings.front().number;
  std::vector<RingRecord> forgotten;
  for (const HolderList& list : lists) {
    const std::uint32_t index = ring_index(list.range);
    if (index < rings.size()) continue;
    while (rings.size() + forgotten.size() <= index) {
      RingRecord& ring = forgotten.emplace_back();
      ring.number = first + rings.size() + forgotten.size() - 1;
      ring.successor = first;
    }
    RingRecord& ring = forgotten[index - rings.size()];
    ring.copy_count = list.copy_count;
    ring.write_min = list.write_min;
    ring.servers.resize(std::max<std::size_t>(ring.servers.size(), column_of(list.range) + 1));
    if (!list.holders.empty()) ring.servers[column_of(list.range)] = list.primary();
  }
  for (const RingRecord& ring : forgotten) store_ring(state, ring);
  return {};
}

Result<void> take_lists(State& state, const ClusterRecord& cluster, const std::vector<HolderList>& news) {
  const auto is_there = [&](const Holder& holder) { return holder.slot < cluster.addresses.size(); };
  for (const HolderList& list : news)
    if (!std::all_of(list.holders.begin(), list.holders.end(), is_there))
      return Error{ErrorCode::InvalidArgument, "a replica set names dataservers that do not exist"};
  MENDFS_TRY_VOID(keep_forgotten_rings(state, news));
  MENDFS_TRY(HolderTable lists, load_lists(state));
  for (const HolderList& list : news)
    if (lists.update(list)) MENDFS_TRY_VOID(store_with_ring(state, list));
  return {};
}

}  // namespace

Body apply_body(Context& context, const TakeRing& command) {
  State& state = context.state;
  MENDFS_TRY(ClusterRecord cluster, load_cluster(state));
  MENDFS_TRY_VOID(keep_first_ring(state));
  MENDFS_TRY_VOID(take_addresses(state, cluster, command.addresses));
  for (const TakeRing::Store& store : command.stores) MENDFS_TRY_VOID(take_store(state, store));
  MENDFS_TRY_VOID(take_lists(state, cluster, command.lists));
  for (const LostRange& lost : command.lost) {
    std::erase_if(cluster.lost, [&](const LostRange& known) { return known.range == lost.range; });
    cluster.lost.push_back(lost);
  }
  state.put_record(keys::cluster(), cluster);
  return done();
}

Body apply_body(Context& context, const RenewRings& command) {
  MENDFS_TRY(const ClusterRecord cluster, load_cluster(context.state));
  for (const Slot slot : command.servers) MENDFS_TRY_VOID(check_server(cluster, slot));
  MENDFS_TRY(const std::vector<RingRecord> rings, load_rings(context.state));
  for (RingRecord ring : rings) {
    if (!ring.takes_files() || ring.servers == command.servers) continue;
    RingRecord successor = ring;
    successor.servers = command.servers;
    MENDFS_TRY_VOID(add_ring(context.state, successor));
    ring.successor = successor.number;
    store_ring(context.state, ring);
  }
  return done();
}

Body apply_body(Context& context, const LimitCopies& command) {
  if (command.copy_count == 0) return Error{ErrorCode::InvalidArgument, "a file has at least one copy"};
  MENDFS_TRY(const HolderTable lists, load_lists(context.state));
  MENDFS_TRY(Counters counters, load_counters(context.state));
  for (auto [range, list] : lists.lists()) {
    if (list.copy_count <= command.copy_count) continue;
    list.number = next_term(counters);
    list.copy_count = command.copy_count;
    list.write_min = std::min(list.write_min, command.copy_count);
    MENDFS_TRY_VOID(store_with_ring(context.state, list));
  }
  store_counters(context.state, counters);
  return done();
}

Body apply_body(Context& context, const SetRedundancy& command) {
  MENDFS_TRY(const ClusterRecord cluster, load_cluster(context.state));
  for (const Slot slot : command.servers) MENDFS_TRY_VOID(check_server(cluster, slot));
  MENDFS_TRY(InodeRecord directory, load_directory(context.state, command.directory));
  RingRecord wanted{.number = 0,
                    .servers = command.servers,
                    .block_size = command.block_size,
                    .copy_count = command.copy_count,
                    .write_min = command.write_min};
  MENDFS_TRY(const std::vector<RingRecord> rings, load_rings(context.state));
  const auto fits = [&](const RingRecord& ring) { return ring.successor == 0 && ring.setting() == wanted.setting(); };
  const auto known = std::find_if(rings.begin(), rings.end(), fits);
  if (known != rings.end()) wanted = *known;
  if (known == rings.end()) MENDFS_TRY_VOID(add_ring(context.state, wanted));
  MENDFS_TRY_VOID(keep_first_ring(context.state));
  const protocol::Attributes& old = directory.attributes;
  const StorageSetting before{rings.at(ring_index(old.layout.ring)).setting(), old.layout.stripe_blocks, old.inherited};
  MENDFS_TRY_VOID(begin_following(context, command.directory, before));
  const Layout layout = layout_of(wanted, command.stripe_blocks);
  if (command.stripe_blocks != 1) MENDFS_TRY_VOID(check_layout(layout));
  directory.attributes.inherited = command.inherited;
  MENDFS_TRY_VOID(change_layout(context.state, directory, layout));
  // The ctime stays, as that of a migrated file does. A mirror would take a new ctime for a user's change of its
  // target.
  (old_logs::sets_ctime_with_redundancy(context.level) ? touch : raise_inode_change)(context, directory);
  store_inode(context.state, directory);
  return done();
}

}  // namespace mendfs::metaserver
