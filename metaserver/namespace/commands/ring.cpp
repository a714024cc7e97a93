// Epochs, the cluster with its ring, and the terms of its slots.
#include <algorithm>
#include <utility>

#include "block/placement.h"
#include "metaserver/namespace/commands/census.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/locked_files.h"
#include "metaserver/namespace/records/ring_record.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/cluster.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/pools.h"
#include "metaserver/namespace/tables/rings.h"
#include "metaserver/namespace/tables/trash.h"

namespace mendfs::metaserver {

namespace {

/// Inode numbers stay positive as signed 64-bit numbers.
constexpr std::uint64_t kEpochMax = (std::uint64_t{1} << (63 - kEpochShift)) - 1;

Result<SlotRecord> load_slot(State& state, Slot slot) {
  MENDFS_TRY(std::optional<SlotRecord> record, state.get_record<SlotRecord>(keys::slot(slot)));
  if (!record) return Error{ErrorCode::InvalidArgument, "no dataserver has this ID"};
  return std::move(*record);
}

InodeRecord root_directory(const Context& context, const CreateCluster& command, const Layout& layout) {
  InodeRecord root;
  root.parent = kRootInode;
  root.attributes.inode = kRootInode;
  root.attributes.mode = S_IFDIR | 0755;
  root.attributes.link_count = 2;
  root.attributes.uid = command.root_uid;
  root.attributes.gid = command.root_gid;
  root.attributes.layout = layout;
  root.attributes.atime = context.time;
  touch_content(context, root);
  return root;
}

/// Answers the first of them.
Result<RingRecord> add_first_rings(State& state, const MakeCluster& command) {
  if (!command.pool.empty()) {
    ClusterRecord named;
    for (const NewSlot& made : command.slots) named.addresses.push_back(made.address);
    const Redundancy setting{command.block_size, command.copy_count, command.write_min};
    MENDFS_TRY_VOID(store_pool(state, named, {.setting = setting, .rings = {}}, command.pool));
    MENDFS_TRY(std::vector<RingRecord> rings, load_rings(state));
    return std::move(rings.front());
  }
  RingRecord ring{.number = 0,
                  .servers = {},
                  .block_size = command.block_size,
                  .copy_count = command.copy_count,
                  .write_min = command.write_min};
  for (Slot slot = 0; slot < command.slots.size(); ++slot) ring.servers.push_back(slot);
  MENDFS_TRY_VOID(add_ring(state, ring));
  return ring;
}

}  // namespace

Body apply_body(Context& context, const StartEpoch&) {
  MENDFS_TRY(Counters counters, load_counters(context.state));
  if (context.epoch <= counters.epoch || context.epoch > kEpochMax)
    return Error{ErrorCode::Refused, "an epoch is greater than all before it"};
  MENDFS_TRY_VOID(end_numbers(context.state, counters));
  counters.epoch = context.epoch;
  counters.inodes_made = 0;
  counters.terms_made = 0;
  store_counters(context.state, counters);
  // Entries that a power cut took may have had numbers from there on.
  MENDFS_TRY(const std::optional<std::uint64_t> start, context.state.get_record<std::uint64_t>(keys::start_index()));
  context.state.put_record(keys::epoch(context.epoch), start.value_or(context.index));
  context.state.remove(keys::start_index());
  return done();
}

Body apply_body(Context& context, const BeginEpoch& command) {
  // This program would apply the commands that follow in its own, older way.
  if (command.level > newest_level()) return Error{ErrorCode::Corruption, too_new("the log", command.level).message};
  MENDFS_TRY(std::string reply, apply_body(context, StartEpoch{}));
  context.state.put_record(keys::start(context.epoch), command.start);
  MENDFS_TRY(Counters counters, load_counters(context.state));
  counters.fence_last = std::max(counters.fence_last, command.fence_last);
  MENDFS_TRY(const std::optional<std::string> loss, context.state.get(keys::accepted_loss()));
  if (loss && old_logs::lacks_time_of_restore(context.level) && !old_logs::lacks_time_of_restore(command.level))
    MENDFS_TRY_VOID(pause_census(context));
  counters.level = std::max(counters.level, command.level);
  store_counters(context.state, counters);
  if (!command.is_log_whole) MENDFS_TRY_VOID(expect_claims(context.state));
  return reply;
}

Body apply_body(Context& context, const RaiseLevel& command) {
  if (command.level > newest_level()) return Error{ErrorCode::Corruption, too_new("the log", command.level).message};
  MENDFS_TRY(Counters counters, load_counters(context.state));
  counters.level = std::max(counters.level, command.level);
  store_counters(context.state, counters);
  return done();
}

Body apply_body(Context& context, const AcceptLoss& command) {
  MENDFS_TRY(const std::optional<AcceptedLoss> before, context.state.get_record<AcceptedLoss>(keys::accepted_loss()));
  // A late dataserver undoes nothing that was done since the restore, such as resuming the shares.
  const std::uint64_t epoch = command.is_late && before ? before->epoch : context.epoch;
  context.state.put_record(keys::accepted_loss(), AcceptedLoss{command.told, epoch});
  if (command.is_late) return done();
  MENDFS_TRY_VOID(pause_census(context));
  if (!old_logs::lacks_restore_record(context.level)) {
    context.state.put_record(keys::last_restore(), RestoreRecord{context.epoch, context.time, true});
  } else {
    MENDFS_TRY_VOID(hold_trash(context));
    pause_merges(context);
  }
  return done();
}

Body apply_body(Context& context, const EndRestore& command) {
  MENDFS_TRY(std::optional<RestoreRecord> last, context.state.get_record<RestoreRecord>(keys::last_restore()));
  if (!last) return done();
  last->is_unfinished = false;
  last->has_dropped_hold = command.has_dropped_hold;
  context.state.put_record(keys::last_restore(), *last);
  return done();
}

Body apply_body(Context& context, const AcceptRestore&) {
  context.state.put_record(keys::last_restore(), RestoreRecord());
  context.state.remove(keys::merges_paused());
  return done();
}

Body apply_body(Context& context, const CreateCluster& command) {
  MakeCluster made;
  static_cast<CreateCluster&>(made) = command;
  made.write_min = command.copy_count;
  return apply_body(context, made);
}

Body apply_body(Context& context, const MakeCluster& command) {
  MENDFS_TRY(const std::optional<std::string> known, context.state.get(keys::cluster()));
  if (known) return Error{ErrorCode::Exists, "the filesystem is made already"};
  if (command.cluster.is_zero()) return Error{ErrorCode::InvalidArgument, "a cluster has an id that is not zero"};
  MENDFS_TRY(const RingRecord ring, add_first_rings(context.state, command));

  ClusterRecord cluster;
  cluster.cluster = command.cluster;
  cluster.name_seed = command.name_seed;
  cluster.ring = ring.number;
  for (const NewSlot& made : command.slots) add_server(context.state, cluster, made, made.generation);

  MENDFS_TRY(Counters counters, load_counters(context.state));
  counters.inode_high = kRootInode;
  ++counters.inode_count;
  store_counters(context.state, counters);
  store_inode(context.state, root_directory(context, command, layout_of(ring)));
  if (command.pool.empty()) return done();
  MENDFS_TRY_VOID(apply_body(context, CountNames{.count_max = UINT32_MAX}));
  return apply_body(context, CountInodes{.count_max = UINT32_MAX});
}

Body apply_body(Context& context, const GrantTerm& command) {
  MENDFS_TRY(SlotRecord slot, load_slot(context.state, command.slot));
  if (command.start_id.is_zero()) return Error{ErrorCode::InvalidArgument, "an instance has an ID that is not zero"};
  if (slot.granted_to != command.start_id) {
    MENDFS_TRY(Counters counters, load_counters(context.state));
    slot.granted_term = next_term(counters);
    slot.granted_to = command.start_id;
    store_counters(context.state, counters);
    context.state.put_record(keys::slot(command.slot), slot);
  }
  return pack(TermReply{slot.granted_term});
}

Body apply_body(Context& context, const ConfirmTerm& command) {
  MENDFS_TRY(SlotRecord slot, load_slot(context.state, command.slot));
  if (command.term == 0 || command.term != slot.granted_term)
    return Error{ErrorCode::Stale, "a later term was granted"};
  slot.confirmed_term = command.term;
  context.state.put_record(keys::slot(command.slot), slot);
  return done();
}

Body apply_body(Context& context, const ConfirmGeneration& command) {
  MENDFS_TRY(SlotRecord slot, load_slot(context.state, command.slot));
  if (command.generation.is_zero()) return Error{ErrorCode::InvalidArgument, "a store has an id that is not zero"};
  slot.generation = command.generation;
  context.state.put_record(keys::slot(command.slot), slot);
  return done();
}

Body apply_body(Context& context, const SetLocation& command) {
  MENDFS_TRY(SlotRecord slot, load_slot(context.state, command.slot));
  slot.location = command.location;
  context.state.put_record(keys::slot(command.slot), slot);
  return done();
}

Body apply_body(Context& context, const DeclareLost& command) {
  MENDFS_TRY(ClusterRecord cluster, load_cluster(context.state));
  MENDFS_TRY(const Counters counters, load_counters(context.state));
  MENDFS_TRY(const HolderTable lists, load_lists(context.state));
  // Above all cuts so far: each took an entry of the log, and a restore begins a later epoch.
  const std::uint64_t later_cuts =
      old_logs::numbers_cuts_regardless_of_losses(context.level) ? 0 : (context.epoch << kEpochShift) + context.index;
  for (const Range range : command.ranges) {
    if (lists.find(range) == nullptr) return Error{ErrorCode::InvalidArgument, "there is no such placement group"};
    std::erase_if(cluster.lost, [&](const LostRange& lost) { return lost.range == range; });
    cluster.lost.push_back({range, counters.inode_high, later_cuts});
  }
  context.state.put_record(keys::cluster(), cluster);
  return done();
}

Body apply_body(Context& context, const MoveSlot& command) {
  MENDFS_TRY(ClusterRecord cluster, load_cluster(context.state));
  MENDFS_TRY_VOID(check_server(cluster, command.slot));
  const auto known = std::find(cluster.addresses.begin(), cluster.addresses.end(), command.address);
  if (known != cluster.addresses.end() && known - cluster.addresses.begin() != command.slot)
    return Error{ErrorCode::Exists, command.address + " is another dataserver of this filesystem"};
  std::string& address = cluster.addresses[command.slot];
  if (address == command.address) return done();
  MENDFS_TRY_VOID(keep_former_address(context.state, command.slot, std::exchange(address, command.address)));
  context.state.put_record(keys::cluster(), cluster);
  return done();
}

}  // namespace mendfs::metaserver
