#include "dataserver/service/control.h"

#include <algorithm>
#include <chrono>
#include <type_traits>
#include <utility>

#include "dataserver/rebuild/taken_lists.h"
#include "dataserver/service/disk_wait.h"
#include "dataserver/service/obedience.h"
#include "env/addresses.h"
#include "env/future.h"
#include "protocol/common/timing.h"
#include "protocol/control/check_blocks.h"
#include "protocol/control/control_call.h"
#include "protocol/control/rescue.h"
#include "protocol/meta/metaservers.h"
#include "rpc/client.h"

namespace mendfs::dataserver {
namespace {

constexpr const char* kWaiting = "waiting for a metaserver: mount once, or pass --metaserver";

constexpr auto kHandOverLookEvery = std::chrono::seconds(1);
/// If the disk holds up even this answer, watch_loop() has the time to say so.
constexpr auto kBusyAfter = timing::kHeartbeatTimeout - std::chrono::milliseconds(600);

/// Its directory may have the only good copy of a block until all is handed over.
Task<void> tell_of_leaving(Env* env, const store::Superblock* superblock) {
  if (!rebuild::left_ranges(*superblock).empty())
    env->log.warn(
        "this dataserver has left its filesystem for good, but may have the only good copy of a block: leave it "
        "running, and keep its directory, until it has handed over what it holds");
  while (!rebuild::left_ranges(*superblock).empty()) co_await sleep_for(env->loop, kHandOverLookEvery);
  env->log.warn(
      "this dataserver has left its filesystem for good and can be stopped; to use the machine again, start it with "
      "an empty --dir and --join");
}

bool may_be_passed_on(const std::string& method) {
  return method == protocol::HeartbeatRequest::kMethod || method == protocol::ShortHeartbeatRequest::kMethod ||
         method == protocol::LeadRequest::kMethod || method == protocol::CutsRequest::kMethod ||
         method == protocol::ExtentsRequest::kMethod || method == protocol::KnownCutsRequest::kMethod ||
         method == protocol::KnownRingRequest::kMethod || method == protocol::SettleRingRequest::kMethod ||
         method == protocol::SurveyRequest::kMethod || method == protocol::DeadRequest::kMethod ||
         method == protocol::CheckRequest::kMethod || method == protocol::MergePieceRequest::kMethod ||
         method == protocol::ListRescueRequest::kMethod || method == protocol::AppendRescueRequest::kMethod ||
         method == protocol::FillRescueRequest::kMethod || method == protocol::DropRescueRequest::kMethod;
}

/// A dataserver that is being rebuilt may lack all blocks of a file, so its survey would miss that file.
Result<void> check_all_complete(const replication::Node& node, std::uint64_t lists) {
  MENDFS_TRY_VOID(node.check_lists(lists));
  const auto is_complete = [&](Range range) { return node.is_complete(range); };
  if (node.joined() && std::ranges::all_of(node.ranges(), is_complete)) return {};
  return Error{ErrorCode::Unavailable, "it is being rebuilt"};
}

std::optional<protocol::SlowDisk> slow_disk_of(const store::DiskTimes& times, const std::string& directory) {
  const auto median_ms = static_cast<std::uint64_t>(times.median / std::chrono::milliseconds(1));
  const auto oldest_ms = static_cast<std::uint64_t>(times.oldest / std::chrono::milliseconds(1));
  // The metaserver must also know which disks are nearly slow: then a slow one is no exception.
  if (median_ms < protocol::SlowDisk::kSlowMs / 2 && oldest_ms < protocol::SlowDisk::kHangsMs) return std::nullopt;
  return protocol::SlowDisk{directory, median_ms, oldest_ms};
}

}  // namespace

Control::Control(Parts parts, Settings settings)
    : parts_(std::move(parts)),
      settings_(std::move(settings)),
      started_(settings_.no_leader_since.value_or(parts_.env.loop.now())),
      heartbeats_(parts_.env.loop),
      background_ended_(parts_.env.loop) {
  start_id_.high = parts_.env.random.next();
  start_id_.low = parts_.env.random.next();
}

void Control::start() {
  const store::Superblock& superblock = parts_.store.superblock();
  for (const SessionId& session : superblock.fenced) parts_.replica.fence(session);
  if (superblock.adopted) {
    parts_.replica.join_ring();
  } else if (settings_.line.index == protocol::kAnySlot) {
    parts_.env.log.info("waiting to be added to the filesystem: mend server add {}", to_string(settings_.self));
    if (is_loopback(settings_.self.host))
      parts_.env.log.info(
          "only this machine reaches it there. If others are to use it, start it with the name of this machine: "
          "dataserver --join METASERVER NAME:{} --listen 0.0.0.0",
          settings_.self.port);
  } else if (settings_.metaservers.empty()) {
    parts_.env.log.info("{}", kWaiting);
  }
  if (has_left(superblock)) scope_.spawn(tell_of_leaving(&parts_.env, &superblock));
  scope_.spawn(announce_until_called());
  scope_.spawn(watch_for_silence());
}

template <class Request>
void Control::add_method(rpc::MethodTable& table, const std::string& help) {
  table.add_packed(Request::kMethod, help, [this](std::string packed) { return answer<Request>(std::move(packed)); });
}

void Control::add_methods(rpc::MethodTable& table) {
  add_method<protocol::ReserveRequest>(table,
                                       "For metaservers: keeps this dataserver for a cluster that is being made.");
  add_method<protocol::HeartbeatRequest>(
      table, "For metaservers, each second: who this dataserver is, its term, fences and write lease.");
  add_method<protocol::ShortHeartbeatRequest>(table, "For metaservers: the last heartbeat once more.");
  add_method<protocol::LeadRequest>(table, "For metaservers: tells or sets which of them is the active one.");
  add_method<protocol::RefuseGroupRequest>(table, "For metaservers: a group of them that is refused from now on.");
  add_method<protocol::CutsRequest>(table, "For metaservers: truncations and deletions of files.");
  add_method<protocol::ExtentsRequest>(table, "For metaservers: where the data of files ends here.");
  add_method<protocol::SettleRingRequest>(table, "For metaservers: brings all that was written to all copies.");
  add_method<protocol::MergePieceRequest>(table, "For metaservers: merges a piece of one layer into another.");
  add_method<protocol::KnownCutsRequest>(table, "For metaservers: which files were ever truncated or deleted.");
  add_method<protocol::SurveyRequest>(table, "For metaservers: what is here under numbers that no file has.");
  add_method<protocol::DeadRequest>(table, "For metaservers: numbers of which nothing has to be kept any more.");
  add_method<protocol::KnownRingRequest>(table, "For metaservers: who holds what, as this dataserver has last heard.");
  add_method<protocol::DataserverConversionRequest>(table, "For metaservers: whether this directory is converted.");
  add_method<protocol::PassOnRequest>(table, "For metaservers: a call to another dataserver that they cannot reach.");
}

template <class Request>
Task<std::string> Control::answer(std::string packed) {
  Result<Request> request = unpack<Request>(packed);
  // A metaserver of an earlier release stops when node.lead or node.known_ring tells it the level. Only its recovery
  // ignores the level, and would give up the group that has converted the filesystem.
  if constexpr (std::is_same_v<Request, protocol::RefuseGroupRequest>) {
    if (level_of_packed(packed) < kPromisedLevel) request = refusal_of_earlier_metaserver();
  }
  if constexpr (requires { request->cluster; }) {
    // It may overtake the heartbeat that tells of its level.
    const Level level = level_of_packed(packed);
    if (request.ok() && level > level_in_use() && check_cluster(request->cluster).ok()) {
      const Result<void> entered = co_await enter_level(level);
      if (!entered.ok()) request = entered.error();
    }
  }
  if (!request.ok()) {
    const Result<typename Request::Reply> refusal = request.error();
    co_return protocol::pack_control_reply(refusal);
  }
  const Result<typename Request::Reply> reply = co_await handle(std::move(*request));
  co_return protocol::pack_control_reply(reply);
}

Task<Result<protocol::ReserveReply>> Control::handle(protocol::ReserveRequest request) {
  const Time now = parts_.env.loop.now();
  MENDFS_CO_TRY_VOID(check_reserve(parts_.store.superblock(), reservation_, request, now));
  reservation_ = Reservation{request.cluster, now + timing::kReserveTimeout};
  MENDFS_CO_TRY(const store::StoreSpace space, parts_.store.space());
  protocol::ReserveReply reply;
  reply.identity = identity_of(parts_.store.superblock(), settings_.line);
  reply.start_id = start_id_;
  reply.location = settings_.place.location;
  reply.total_bytes = space.total_bytes;
  reply.free_bytes = space.free_bytes;
  reply.disk_id = space.disk_id;
  co_return reply;
}

/// A save can take longer than the metaserver waits. It then hears why there is no answer, and the save goes on.
Task<Result<protocol::HeartbeatReply>> Control::handle(protocol::HeartbeatRequest request) {
  const Time deadline = parts_.env.loop.now() + kBusyAfter;
  const Error busy{ErrorCode::Busy, disk_wait_sentence(settings_.place.directory)};
  while (is_in_background_) {
    auto ended = background_ended_.next();
    const std::optional<Unit> has_ended = co_await ended.until(deadline);
    if (!has_ended) co_return busy;
  }
  auto answer = make_promise<Result<protocol::HeartbeatReply>>(parts_.env.loop);
  scope_.spawn(answer_in_background(std::move(request), answer.first));
  std::optional<Result<protocol::HeartbeatReply>> reply = co_await answer.second.until(deadline);
  if (!reply) co_return busy;
  co_return std::move(*reply);
}

Task<void> Control::answer_in_background(protocol::HeartbeatRequest request,
                                         Promise<Result<protocol::HeartbeatReply>> answer) {
  is_in_background_ = true;
  Result<protocol::HeartbeatReply> reply = co_await answer_heartbeat(std::move(request));
  is_in_background_ = false;
  background_ended_.notify_all();
  answer.set(std::move(reply));
}

Task<Result<protocol::HeartbeatReply>> Control::answer_heartbeat(protocol::HeartbeatRequest request) {
  const Mutex::Lock lock = co_await heartbeats_.lock();
  last_heartbeat_.clear();
  protocol::HeartbeatRequest kept = request;
  MENDFS_CO_TRY_VOID(co_await handle_heartbeat(std::move(request)));
  protocol::HeartbeatReply reply = make_reply();
  last_heartbeat_.keep(std::move(kept), reply);
  co_return reply;
}

/// All that the whole one has changed is done and saved. What is left is what each heartbeat does.
Task<Result<protocol::HeartbeatReply>> Control::handle(protocol::ShortHeartbeatRequest request) {
  const Mutex::Lock lock = co_await heartbeats_.lock();
  store::Superblock& superblock = parts_.store.superblock();
  MENDFS_CO_TRY_VOID(check_leader(superblock, request.start));
  const protocol::HeartbeatRequest* whole = last_heartbeat_.expand(request);
  if (whole == nullptr) co_return Error{ErrorCode::Refused, "this dataserver needs a whole heartbeat first"};
  heard_ = parts_.env.loop.now();
  superblock.metadata_index = std::max(superblock.metadata_index, whole->durable_index);
  superblock.inode_high = std::max(superblock.inode_high, whole->inode_high);
  guard().look();
  parts_.rebuild.forget(whole->forget);
  extend_grants(*whole);
  protocol::HeartbeatReply reply = make_reply();
  last_heartbeat_.answered(reply);
  co_return reply;
}

Task<Result<void>> Control::handle_heartbeat(protocol::HeartbeatRequest request) {
  store::Superblock& superblock = parts_.store.superblock();
  const Time now = parts_.env.loop.now();
  MENDFS_CO_TRY_VOID(check_heartbeat(superblock, settings_.line, reservation_, request, now));
  // No later start of the metaserver asks a dataserver that has left to obey it.
  const bool is_goodbye = request.addresses[request.slot].empty() && request.epoch > superblock.leader.epoch;
  if (!is_goodbye) MENDFS_CO_TRY_VOID(check_leader(superblock, request.start));
  if (Result<void> mounted = check_mounted(settings_.place, superblock.generation, request); !mounted) {
    parts_.stop(mounted.error());
    co_return mounted;
  }
  MENDFS_CO_TRY_VOID(co_await enter_level(static_cast<Level>(request.level)));
  // Another leader may have called meanwhile.
  if (!is_goodbye) MENDFS_CO_TRY_VOID(check_leader(superblock, request.start));
  unsaved_ |= record_leader(superblock, request);
  heard_ = now;
  hear_of_restore(request.start, request.restore_epoch);
  // Judged by the term that the store has come with, before it is given a new one.
  MENDFS_CO_TRY_VOID(co_await parts_.rebuild.handle_heartbeat(request));
  const bool had_left = has_left(superblock);
  const HeartbeatEffects effects = apply_heartbeat(superblock, request, start_id_);
  if (has_left(superblock) && !had_left) scope_.spawn(tell_of_leaving(&parts_.env, &superblock));
  // Refused from now on, and known to be refused before a write is taken after the next start.
  for (const SessionId& session : effects.fenced) parts_.replica.fence(session);
  // Kept beside a save that fails, as `unsaved_` is.
  lists_changed_.insert(lists_changed_.end(), effects.lists_changed.begin(), effects.lists_changed.end());
  unsaved_ |= effects.save;
  if (unsaved_) {
    MENDFS_CO_TRY_VOID(co_await guard().save());
    unsaved_ = false;
  }
  guard().need(request.reprieve_index);
  guard().look();

  parts_.replica.node().follow_addresses();
  if (superblock.adopted && !parts_.replica.node().joined()) {
    parts_.env.log.info("adopted cluster={} ring={} slot={} metaserver={}", to_string(superblock.cluster),
                        superblock.ring, superblock.slot, superblock.metaserver);
    parts_.replica.join_ring();
  }
  if (!lists_changed_.empty()) {
    parts_.replica.follow_lists(std::exchange(lists_changed_, {}));
    parts_.replica.node().changed.notify_all();
  }
  if (superblock.term_for == start_id_) parts_.rebuild.set_start_known();
  parts_.rebuild.forget(has_left(superblock) ? rebuild::left_ranges(superblock) : request.forget);
  if (effects.term_to_confirm) parts_.replica.confirm_term(*effects.term_to_confirm);
  extend_grants(request);
  co_return Result<void>();
}

/// The calls of one start may overtake each other. Another start may have other metadata, with an earlier restore.
void Control::hear_of_restore(const Uuid& start, std::uint64_t epoch) {
  std::uint64_t& known = parts_.replica.node().restore_epoch;
  known = std::exchange(restore_told_by_, start) == start ? std::max(known, epoch) : epoch;
}

void Control::extend_grants(const protocol::HeartbeatRequest& request) {
  const std::optional<Time> until = write_grant(request, start_id_, parts_.env.loop.now());
  if (!until) return;
  granted_until_ = std::max(granted_until_, *until);
  parts_.replica.grant_writes_until(granted_until_);
}

/// The superblock comes first: an older program stops there, before it takes a newer record for damage.
Task<Result<void>> Control::enter_level(Level level) {
  if (level <= level_in_use()) co_return Result<void>();
  Level& stored = parts_.store.superblock().level;
  stored = std::max(stored, level);
  MENDFS_CO_TRY_VOID(co_await guard().save());
  use_level(level);
  parts_.env.log.info("the filesystem has a new format version level={}", level);
  co_return Result<void>();
}

protocol::HeartbeatReply Control::make_reply() const {
  const store::Superblock& superblock = parts_.store.superblock();
  protocol::HeartbeatReply reply;
  reply.identity = identity_of(superblock, settings_.line);
  reply.start_id = start_id_;
  reply.boot = parts_.store.boot();
  reply.clock = parts_.env.loop.now().count();
  reply.term_synced = superblock.term_granted;
  reply.fence_synced = superblock.fence_number;
  reply.lists_synced = superblock.lists.newest();
  if (const Result<store::StoreSpace> space = parts_.store.space(); space.ok()) {
    reply.total_bytes = space->total_bytes;
    reply.free_bytes = space->free_bytes;
    reply.disk_id = space->disk_id;
    reply.blocks = space->block_count;
    reply.stored_bytes = space->run_bytes;
    reply.dead_bytes = space->dead_bytes;
    reply.whole_disk_id = space->whole_disk_id;
    reply.whole_free_bytes = space->whole_free_bytes;
  }
  const replication::ReplicaStatus status = parts_.replica.status();
  reply.blocks_mended = status.blocks_mended;
  reply.writes_blocked = status.writes_blocked;
  reply.blocked_on = status.blocked_on;
  reply.blocked_ms = status.blocked_ms;
  reply.ranges = parts_.rebuild.progress();
  for (protocol::RangeProgress& range : reply.ranges) range.bytes = parts_.store.run_bytes(range.range);
  reply.location = settings_.place.location;
  reply.slow_disk = slow_disk_of(parts_.store.disk_times(), settings_.place.directory);
  reply.left = rebuild::left_ranges(superblock);
  reply.durable_index = superblock.metadata_index;
  reply.inode_high = superblock.inode_high;
  // A segment has no file before its first record.
  if (store::offset_of(parts_.store.durable()) > 0) reply.log_synced = parts_.store.durable();
  return reply;
}

Result<void> Control::check_cluster(const ClusterId& cluster) const {
  const store::Superblock& superblock = parts_.store.superblock();
  if (!superblock.adopted) return Error{ErrorCode::Unavailable, "this dataserver belongs to no cluster yet"};
  if (superblock.cluster != cluster) return Error{ErrorCode::Refused, "this dataserver belongs to another cluster"};
  return {};
}

Task<Result<protocol::LeadReply>> Control::handle(protocol::LeadRequest request) {
  store::Superblock& superblock = parts_.store.superblock();
  if (superblock.adopted) MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  const protocol::Leader before = superblock.leader;
  const auto facts_before = std::pair(superblock.refused_groups, superblock.stores);
  protocol::LeadReply reply =
      answer_lead(superblock, request, {.started = started_, .heard = heard_}, parts_.env.loop.now());
  if (superblock.leader != before) {
    parts_.env.log.info("accepted a new metaserver instance address={} epoch={}", superblock.leader.address,
                        superblock.leader.epoch);
  }
  if (superblock.leader != before || std::pair(superblock.refused_groups, superblock.stores) != facts_before) {
    MENDFS_CO_TRY_VOID(co_await guard().save());
  }
  co_return reply;
}

Task<Result<protocol::RefuseGroupReply>> Control::handle(protocol::RefuseGroupRequest request) {
  store::Superblock& superblock = parts_.store.superblock();
  if (superblock.adopted) MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  const LeaderCalls calls{.started = started_, .heard = heard_};
  MENDFS_CO_TRY_VOID(refuse_group(superblock, request.group, calls, parts_.env.loop.now()));
  parts_.env.log.warn("a group of metaservers is given up, and refused from now on group={}", to_string(request.group));
  MENDFS_CO_TRY_VOID(co_await guard().save());
  co_return protocol::RefuseGroupReply();
}

Task<Result<protocol::KnownRingReply>> Control::handle(protocol::KnownRingRequest request) {
  const store::Superblock& superblock = parts_.store.superblock();
  if (superblock.adopted) MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  protocol::KnownRingReply reply = known_ring(superblock);
  const LeaderCalls calls{.started = started_, .heard = heard_};
  reply.hears_leader = superblock.adopted && calls.may_be_alive(parts_.env.loop.now());
  reply.stores = superblock.stores;
  co_return reply;
}

Task<Result<protocol::DataserverConversionReply>> Control::handle(protocol::DataserverConversionRequest request) {
  protocol::DataserverConversionReply reply;
  reply.is_converted = parts_.store.superblock().adopted;
  if (reply.is_converted) MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  reply.state = make_reply();
  co_return reply;
}

Task<Result<protocol::PassOnReply>> Control::handle(protocol::PassOnRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  const std::vector<std::string>& addresses = parts_.store.superblock().addresses;
  const bool is_ours = request.to < addresses.size() && request.to != parts_.store.superblock().slot;
  if (!is_ours || !may_be_passed_on(request.method))
    co_return Error{ErrorCode::InvalidArgument, "only a metaserver's calls to other dataservers are passed on"};
  MENDFS_CO_TRY(Address address, parse_address(addresses[request.to]));
  const Duration wait = std::min<Duration>(std::chrono::milliseconds(request.wait_ms), timing::kControlTimeout);
  protocol::PassOnReply reply;
  MENDFS_CO_TRY(reply.answer,
                co_await rpc::call_packed(parts_.env.network, std::move(address), std::move(request.method),
                                          std::move(request.packed), parts_.env.loop.now() + wait));
  co_return reply;
}

/// Whom to tell that this dataserver is there.
std::vector<Address> Control::metaservers_to_tell() const {
  if (!settings_.metaservers.empty()) return settings_.metaservers;
  if (!parts_.store.superblock().adopted) return {};
  Result<std::vector<Address>> known = parse_addresses(parts_.store.superblock().metaserver);
  return known.ok() ? std::move(*known) : std::vector<Address>();
}

Task<Result<void>> Control::announce(std::vector<Address> metaservers) {
  const Time deadline = parts_.env.loop.now() + timing::kHeartbeatTimeout;
  protocol::Metaservers group(parts_.env.loop, parts_.env.network, std::move(metaservers));
  const store::Superblock& superblock = parts_.store.superblock();
  if (superblock.adopted) group.set_cluster(to_string(superblock.cluster));
  const protocol::Search search = co_await group.find_leader(deadline);
  std::vector<Address> told = group.all();
  // Else one of them may be waiting for this dataserver, at another address, before it says that it leads.
  if (search != protocol::Search::NoLeader) told.resize(1);
  std::optional<Error> refusal;
  for (const Address& metaserver : told) {
    const Address self = co_await parts_.env.network.present_address(settings_.self, metaserver);
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(to_string(self));
    // The metaserver may call the old address in vain before it answers.
    const Time answered_by = parts_.env.loop.now() + 2 * timing::kHeartbeatTimeout;
    const Result<rpc::Value> answer =
        co_await rpc::call(parts_.env.network, metaserver, "ring.announce", std::move(parameters), answered_by);
    if (answer.ok()) co_return Result<void>();
    if (!refusal) refusal = answer.error();
  }
  co_return *refusal;
}

/// The metaserver calls each second. Who is not called may have another address than before.
Task<void> Control::announce_until_called() {
  bool said = false;
  while (true) {
    const bool is_called = heard_ && parts_.env.loop.now() < *heard_ + timing::kMetaserverSilentMax;
    std::vector<Address> metaservers = is_called ? std::vector<Address>() : metaservers_to_tell();
    if (!metaservers.empty()) {
      const std::string names = to_string(metaservers);
      const Result<void> announced = co_await announce(std::move(metaservers));
      if (!announced.ok() && !std::exchange(said, true))
        parts_.env.log.info("waiting for the metaserver address={} reason=\"{}\"", names, announced.error().message);
    }
    co_await sleep_for(parts_.env.loop, timing::kHeartbeatEvery);
  }
}

Task<void> Control::watch_for_silence() {
  bool silent = false;
  Time since = parts_.env.loop.now();
  while (true) {
    co_await sleep_for(parts_.env.loop, timing::kHeartbeatEvery);
    const store::Superblock& superblock = parts_.store.superblock();
    if (!superblock.adopted || has_left(superblock)) continue;
    const Time now = parts_.env.loop.now();
    if (heard_) since = std::max(since, *heard_);
    const bool is_silent = now >= since + timing::kMetaserverSilentMax;
    if (is_silent && !silent)
      parts_.env.log.warn(
          "the metaserver does not call: writes wait, and so do reads of files whose write minimum is below their "
          "copies metaserver={}",
          superblock.metaserver);
    if (!is_silent && silent) parts_.env.log.info("the metaserver calls again metaserver={}", superblock.metaserver);
    silent = is_silent;
  }
}

// What the metaserver tells and asks about files.

Task<Result<protocol::CutsReply>> Control::handle(protocol::CutsRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  if (!request.records.empty()) co_await guard().before_write();
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  MENDFS_CO_TRY_VOID(co_await parts_.replica.record_cuts(std::move(request.records), request.frees_snapshots));
  co_return protocol::CutsReply{start_id_};
}

Task<Result<protocol::ExtentsReply>> Control::handle(protocol::ExtentsRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  protocol::ExtentsReply reply;
  MENDFS_CO_TRY(reply.sizes, parts_.replica.extents(request.files));
  for (std::size_t i = 0; i < std::min(request.files.size(), request.known_sizes.size()); ++i) {
    MENDFS_CO_TRY(const std::uint64_t gap, parts_.replica.first_gap(request.files[i], request.known_sizes[i]));
    reply.gaps.push_back(gap);
  }
  co_return reply;
}

Task<Result<protocol::SettleRingReply>> Control::handle(protocol::SettleRingRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  protocol::SettleRingReply reply;
  MENDFS_CO_TRY(reply.ranges, co_await parts_.replica.settle(request.layout, request.lists));
  co_return reply;
}

Task<Result<protocol::MergePieceReply>> Control::handle(protocol::MergePieceRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  co_return co_await parts_.replica.merge_piece(std::move(request));
}

Task<Result<protocol::KnownCutsReply>> Control::handle(protocol::KnownCutsRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  if (request.inodes.size() > protocol::KnownCutsRequest::kCountMax)
    co_return Error{ErrorCode::Malformed, "too many files at once"};
  if (request.restore_epoch != 0 && check_leader(parts_.store.superblock(), request.start).ok())
    hear_of_restore(request.start, request.restore_epoch);
  protocol::KnownCutsReply reply;
  for (const InodeNumber inode : request.inodes) {
    MENDFS_CO_TRY(store::FileCuts known, parts_.store.cuts(inode));
    MENDFS_CO_TRY(const bool is_dead, parts_.store.is_dead(inode));
    if (!known.is_empty()) reply.records.push_back(std::move(known));
    if (is_dead) reply.dead.push_back(inode);
  }
  co_return reply;
}

Task<Result<protocol::SurveyReply>> Control::handle(protocol::SurveyRequest request) {
  replication::Node& node = parts_.replica.node();
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  MENDFS_CO_TRY_VOID(check_all_complete(node, request.lists));
  Result<protocol::SurveyReply> reply =
      co_await parts_.store.survey(std::move(request.in_use), request.from, request.until);
  if (!reply.ok()) node.stop_if_store_failed(reply.error());
  MENDFS_CO_TRY_VOID(check_all_complete(node, request.lists));
  co_return reply;
}

Task<Result<protocol::DeadReply>> Control::handle(protocol::DeadRequest request) {
  replication::Node& node = parts_.replica.node();
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  MENDFS_CO_TRY(const std::uint64_t news, node.checked(parts_.store.add_dead(request.dead)));
  // Most pages have none. Nothing is lost with a page that is not synced: the deletions go only after it is.
  if (news > 0) MENDFS_CO_TRY_VOID(co_await node.sync(UINT64_MAX));
  co_return protocol::DeadReply{news};
}

}  // namespace mendfs::dataserver
