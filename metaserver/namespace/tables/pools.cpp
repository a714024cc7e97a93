#include "metaserver/namespace/tables/pools.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "block/placement.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/cluster.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "metaserver/namespace/tables/rings.h"

namespace mendfs::metaserver {
namespace {

std::string key_of_pool(const Redundancy& setting) {
  return keys::pool(setting.block_size, setting.copy_count, setting.write_min);
}

/// Returns an empty pool if the setting has none.
Result<PoolRecord> load_pool(State& state, const Redundancy& setting) {
  MENDFS_TRY(std::optional<PoolRecord> pool, state.get_record<PoolRecord>(key_of_pool(setting)));
  return std::move(pool).value_or(PoolRecord{.setting = setting, .rings = {}});
}

void put_pool(State& state, const PoolRecord& pool) {
  if (pool.rings.empty())
    state.remove(key_of_pool(pool.setting));
  else
    state.put_record(key_of_pool(pool.setting), pool);
}

Result<void> check_columns(const ClusterRecord& cluster, const Columns& columns, std::uint32_t copy_count) {
  for (const std::vector<Slot>& holders : columns) {
    if (holders.size() != copy_count || std::set<Slot>(holders.begin(), holders.end()).size() != copy_count)
      return Error{ErrorCode::InvalidArgument, "a placement group needs another dataserver for each copy"};
    for (const Slot slot : holders) MENDFS_TRY_VOID(check_server(cluster, slot));
  }
  return {};
}

Result<void> check_unused(State& state, const RingRecord& ring) {
  MENDFS_TRY(const bool are_counted, are_inodes_counted(state));
  MENDFS_TRY(const RingUse use, load_ring_use(state, ring.number));
  MENDFS_TRY(const PoolRecord pool, load_pool(state, ring.setting()));
  if (!are_counted || use.files > 0) return Error{ErrorCode::Refused, "files may be in this stripe set"};
  if (pool.has(ring.number)) return Error{ErrorCode::Refused, "new files are made in this stripe set"};
  return {};
}

}  // namespace

Result<std::vector<PoolRecord>> load_pools(State& state) {
  std::vector<PoolRecord> pools;
  bool readable = true;
  const std::string prefix = keys::pools();
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view, std::string_view value) {
    Result<PoolRecord> pool = unpack<PoolRecord>(value);
    readable = pool.ok();
    if (readable) pools.push_back(std::move(*pool));
    return readable;
  }));
  if (!readable) return state.damaged("the metadata store holds a list of stripe sets that cannot be read");
  return pools;
}

Result<Layout> layout_for_file(State& state, const Layout& directory, InodeNumber inode) {
  MENDFS_TRY(const Layout own, layout_for_new(state, directory));
  MENDFS_TRY(const std::optional<RingRecord> named, state.get_record<RingRecord>(keys::ring(ring_index(own.ring))));
  if (!named) return own;
  MENDFS_TRY(const PoolRecord pool, load_pool(state, named->setting()));
  if (pool.rings.empty() && named->has_ended)
    return Error{ErrorCode::Unavailable,
                 "placement groups for new files are being made. That never ends if the folder wants more copies than "
                 "there are dataservers: mend set --copies"};
  if (pool.rings.empty()) return own;
  MENDFS_TRY(const RingRecord chosen, find_ring(state, pool.ring_for(inode)));
  return layout_of(chosen, own.stripe_blocks);
}

Result<void> store_pool(State& state, const ClusterRecord& cluster, PoolRecord pool,
                        const std::vector<NewRing>& added) {
  for (const NewRing& made : added) {
    MENDFS_TRY_VOID(check_columns(cluster, made.columns, pool.setting.copy_count));
    RingRecord ring{.number = 0,
                    .servers = {},
                    .block_size = pool.setting.block_size,
                    .copy_count = pool.setting.copy_count,
                    .write_min = pool.setting.write_min,
                    .column_count = static_cast<std::uint32_t>(made.columns.size())};
    MENDFS_TRY_VOID(add_ring(state, ring));
    for (std::uint32_t column = 0; column < ring.column_count; ++column) {
      HolderList list{range_at(column, ring.number), ring.first_list, ring.copy_count, ring.write_min, {}};
      for (const Slot slot : made.columns[column]) list.holders.push_back({slot, ring.first_list});
      state.put_record(keys::holders(list.range), list);
    }
    pool.rings.push_back({.number = ring.number, .weight = made.weight});
  }
  put_pool(state, pool);
  return {};
}

Result<void> take_out_of_pool(State& state, const RingRecord& ring) {
  MENDFS_TRY(PoolRecord pool, load_pool(state, ring.setting()));
  const auto is_it = [&](const PoolRecord::Ring& each) { return each.number == ring.number; };
  if (std::erase_if(pool.rings, is_it) > 0) put_pool(state, pool);
  return {};
}

Body apply_body(Context& context, const SetPool& command) {
  State& state = context.state;
  MENDFS_TRY(const ClusterRecord cluster, load_cluster(state));
  MENDFS_TRY_VOID(keep_first_ring(state));
  for (const PoolRecord::Ring& kept : command.kept) {
    MENDFS_TRY(const RingRecord ring, find_ring(state, kept.number));
    if (!ring.takes_files() || ring.setting() != command.setting)
      return Error{ErrorCode::Stale, "a stripe set takes no files of this setting"};
  }
  MENDFS_TRY_VOID(store_pool(state, cluster, {.setting = command.setting, .rings = command.kept}, command.added));
  return done();
}

Body apply_body(Context& context, const EndRings& command) {
  State& state = context.state;
  MENDFS_TRY(Counters counters, load_counters(state));
  for (const RingNumber number : command.rings) {
    MENDFS_TRY(RingRecord ring, find_ring(state, number));
    if (ring.has_ended) continue;
    MENDFS_TRY_VOID(check_unused(state, ring));
    const std::uint64_t last_list = next_term(counters);
    for (const Range range : all_ranges(layout_of(ring)))
      state.put_record(keys::holders(range), HolderList{range, last_list, ring.copy_count, ring.write_min, {}});
    ring.has_ended = true;
    store_ring(state, ring);
  }
  store_counters(state, counters);
  return done();
}

}  // namespace mendfs::metaserver
