#include "metaserver/service/leader_service.h"

#include <algorithm>
#include <utility>

#include "metaserver/api/admin_methods.h"
#include "metaserver/api/export_methods.h"
#include "metaserver/api/folder_methods.h"
#include "metaserver/api/fs_methods.h"
#include "metaserver/api/gate_methods.h"
#include "metaserver/api/load_methods.h"
#include "metaserver/api/lock_methods.h"
#include "metaserver/api/name_methods.h"
#include "metaserver/api/path_finder.h"
#include "metaserver/api/ring_methods.h"
#include "metaserver/api/server_methods.h"
#include "metaserver/api/share_methods.h"
#include "metaserver/api/space_methods.h"
#include "metaserver/api/upgrade_methods.h"
#include "metaserver/api/user_methods.h"
#include "metaserver/census/census_keeper.h"
#include "metaserver/cluster/cut_teller.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/lost_ranges.h"
#include "metaserver/commit/change_feed.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/migrate/follower.h"
#include "metaserver/migrate/layer_keeper.h"
#include "metaserver/placement/holder_keeper.h"
#include "metaserver/recovery/counting.h"
#include "metaserver/recovery/leadership.h"
#include "metaserver/recovery/restorer.h"
#include "metaserver/rescue/rescue_copier.h"
#include "metaserver/service/conversion.h"
#include "metaserver/sessions/lock_keeper.h"
#include "metaserver/sessions/session_keeper.h"
#include "metaserver/snapshots/snapshot_answers.h"
#include "metaserver/undo/trash_keeper.h"
#include "protocol/common/timing.h"
#include "protocol/control/control.h"

namespace mendfs::metaserver {

/// In the order in which each uses those before it.
struct LeaderService::Parts {
  Parts(Env& env, Member& member, raft::Term term, const Options& options)
      : leading(env, member, term, {.self = options.self, .place = options.server.place}),
        clock(env.loop, leading.names, leading.submitter, leading.read_only),
        gate(env, leading.names, leading.submitter, leading.read_only, clock, options.server.plan.hold_after_restore),
        conversion(leading, gate, options.old_callers, options.save_checkpoint),
        calls(leading),
        stale(leading),
        heartbeats(leading, calls, stale),
        lists(leading),
        lost(leading, heartbeats),
        slot_mover(leading, heartbeats),
        cuts(leading, gate, calls),
        space(leading.map),
        creator(leading, heartbeats, options.redundancy, options.server.plan),
        holders(leading, heartbeats),
        copies_mutex(env.loop),
        pools(leading, heartbeats, copies_mutex, options.server.plan),
        servers(leading, gate, heartbeats, pools, copies_mutex, options.server.plan),
        lowerings(leading),
        redundancy(leading, pools, lowerings, copies_mutex),
        leadership(leading, calls, stale, heartbeats),
        restorer(leading, calls, slot_mover, leadership, pools, copies_mutex),
        held(leading, gate, calls),
        rescue(leading, calls, gate, clock, options.server.plan.hold_after_restore),
        delegations(leading),
        locks(leading, delegations),
        sessions(leading, gate, calls, heartbeats, space, cuts, locks, clock, options.server.keep_left_open),
        truncates(leading, cuts),
        trash(leading, gate, clock, options.server.plan, options.server.keep_left_open, holders, space),
        census(leading, gate, calls, options.server.plan.census),
        mover(leading, cuts, sessions),
        follower(leading, gate, held, space, sessions, redundancy, lowerings, mover),
        moves(leading, lowerings, follower),
        settler(leading, calls),
        layers(leading, gate, calls, sessions, settler),
        clones(leading, settler),
        snapshots(leading, gate, clock, sessions, delegations, settler),
        scheduler(leading, clock, snapshots),
        snapshot_space(leading, calls),
        snapshot_answers(leading, snapshots, scheduler, snapshot_space),
        mounts(leading, gate, heartbeats, lists, creator, space, holders, locks, sessions),
        paths(leading),
        health(leading, gate, options.server.plan, holders, snapshot_space, rescue, options.server.is_installed),
        fs_methods(leading, held, lists, cuts, locks, sessions, delegations, truncates, redundancy, clones, moves,
                   mounts),
        folder_methods(leading, delegations, snapshot_answers, lowerings),
        name_methods(leading, delegations),
        admin_methods(leading, calls, cuts, sessions, health),
        ring_methods(leading, lost, slot_mover, restorer),
        gate_methods(leading, gate),
        server_methods(leading, servers, redundancy, follower),
        export_methods(leading),
        load_methods(leading, sessions),
        space_methods(leading, trash),
        upgrade_methods(leading, heartbeats, health),
        gateway_table(leading),
        user_methods(leading, gateway_table),
        share_methods(leading, gateway_table),
        lock_methods(leading, locks, delegations, paths) {
    holders.keep_while([this](Slot slot) { return !rescue.may_leave(slot); });
    methods.measure(env.loop);
    fs_methods.add_to(methods);
    folder_methods.add_to(methods);
    name_methods.add_to(methods);
    admin_methods.add_to(methods);
    health.add_to(methods);
    ring_methods.add_to(methods);
    gate_methods.add_to(methods);
    server_methods.add_to(methods);
    export_methods.add_to(methods);
    load_methods.add_to(methods);
    space_methods.add_to(methods);
    upgrade_methods.add_to(methods);
    gateway_table.add_to(methods);
    user_methods.add_to(methods);
    share_methods.add_to(methods);
    lock_methods.add_to(methods);
    paths.add_to(methods);
    census.add_to(methods);
    rescue.add_to(methods);
  }

  Leading leading;
  RunningClock clock;
  RestoreGate gate;
  Conversion conversion;
  SlotCalls calls;
  StaleMetadata stale;
  Heartbeats heartbeats;
  ListPublisher lists;
  LostRanges lost;
  SlotMover slot_mover;
  CutTeller cuts;
  SpaceMeter space;
  ClusterCreator creator;
  HolderKeeper holders;
  Mutex copies_mutex;
  PoolKeeper pools;
  ServerKeeper servers;
  Lowerings lowerings;
  RedundancyKeeper redundancy;
  Leadership leadership;
  Restorer restorer;
  HeldBytes held;
  RescueCopier rescue;
  Delegations delegations;
  LockKeeper locks;
  SessionKeeper sessions;
  Truncates truncates;
  TrashKeeper trash;
  CensusKeeper census;
  FileMover mover;
  Follower follower;
  MoveGate moves;
  LayerSettler settler;
  LayerKeeper layers;
  CloneGate clones;
  SnapshotKeeper snapshots;
  Scheduler scheduler;
  SnapshotSpace snapshot_space;
  SnapshotAnswers snapshot_answers;
  MountCalls mounts;
  PathFinder paths;
  HealthMethods health;
  FsMethods fs_methods;
  FolderMethods folder_methods;
  NameMethods name_methods;
  AdminMethods admin_methods;
  RingMethods ring_methods;
  GateMethods gate_methods;
  ServerMethods server_methods;
  ExportMethods export_methods;
  LoadMethods load_methods;
  SpaceMethods space_methods;
  UpgradeMethods upgrade_methods;
  GatewayTable gateway_table;
  UserMethods user_methods;
  ShareMethods share_methods;
  LockMethods lock_methods;
  rpc::MethodTable methods;
};

/// Stands in the frame of whoever asks. If that one goes, the work for it ends; if the service goes, it is answered.
struct LeaderService::Question {
  Question(LeaderService& owner, Promise<Result<std::string>> promise)
      : answer(std::move(promise)), service(&owner), place(owner.questions_.insert(owner.questions_.end(), this)) {}
  Question(const Question&) = delete;
  ~Question() {
    work.cancel_all();
    if (service != nullptr) service->questions_.erase(place);
  }
  Promise<Result<std::string>> answer;
  LeaderService* service;  // null: it is gone
  std::list<Question*>::iterator place;
  Scope work;
};

LeaderService::LeaderService(Env& env, Member& member, raft::Term term, Options options)
    : env_(env),
      member_(member),
      term_(term),
      options_(std::move(options)),
      parts_(std::make_unique<Parts>(env, member, term, options_)) {
  parts_->methods.add_packed(kSubmitMethod, "For metaservers: a change that another one was asked for.",
                             [this](std::string packed) { return submit(std::move(packed)); });
  parts_->methods.include(options_.methods_of_all);
  scope_.spawn(begin());
}

LeaderService::~LeaderService() {
  scope_.cancel_all();
  for (Question* question : questions_) {
    question->work.cancel_all();
    question->service = nullptr;
    question->answer.set(Error{ErrorCode::OutcomeUnknown, "this metaserver does not lead any more"});
  }
}

Task<void> LeaderService::begin() {
  Result<void> begun = co_await parts_->conversion.until_ready(reporter_of_waits());
  waits_for_ = kOwnWork;
  if (begun.ok()) begun = co_await repeat_while_unavailable(&LeaderService::begin_epoch);
  if (begun.ok()) begun = co_await repeat_while_unavailable(&LeaderService::finish_conversion);
  if (begun.ok()) {
    is_serving_ = true;
    env_.log.info("the metaserver serves address={} epoch={} index={}", options_.self,
                  parts_->leading.incarnation.epoch, member_.applied());
    options_.on_serving();
    parts_->clock.start();
    parts_->gate.start();
    parts_->census.start();
    parts_->follower.start();
    parts_->snapshots.start();
    // Before a restore has found where the files are now, their rings would seem to be empty.
    Leading* const leading = &parts_->leading;
    leading->jobs.start([leading] { return leading->has_filesystem(); },
                        [leading] { return leading->read_only.is_on(); });
  } else {
    member_.fail(begun.error());
  }
}

std::function<void(std::string)> LeaderService::reporter_of_waits() {
  return [this](std::string reason) { waits_for_ = std::move(reason); };
}

/// A leader logs nothing while it asks another member to lead, and that member may never take over.
Task<Result<void>> LeaderService::repeat_while_unavailable(StartStep step) {
  for (;;) {
    Result<void> done = co_await (this->*step)();
    if (done.code() != ErrorCode::Unavailable || member_.failure()) co_return done;
    co_await sleep_for(env_.loop, timing::kLeadAgainAfter);
  }
}

/// Does the work that follows the conversion's commit point. Each leader looks for it, because the previous one may
/// have ended midway.
Task<Result<void>> LeaderService::finish_conversion() {
  // Metadata that is older than the data does not lead, and may fence nobody.
  if (parts_->leadership.is_leading()) MENDFS_CO_TRY_VOID(co_await parts_->sessions.end_sessions_of_earlier_releases());
  co_return co_await finish_counting(parts_->leading, reporter_of_waits());
}

/// Nothing is served before the new epoch is on the device: inode numbers are made of it.
Task<Result<void>> LeaderService::begin_epoch() {
  Incarnation& incarnation = parts_->leading.incarnation;
  MENDFS_CO_TRY(const std::uint64_t last_epoch, parts_->leading.names.epoch());
  incarnation.epoch = std::max(last_epoch, member_.restored_over()) + 1;
  incarnation.recovered = member_.applied();
  incarnation.start = {env_.random.next(), env_.random.next()};
  parts_->leading.submitter.set_epoch(incarnation.epoch);
  parts_->leading.feed.begin(incarnation.epoch, member_.applied());
  MENDFS_CO_TRY_VOID(member_.check_level());
  // For metadata of an earlier release, this is the commit point of its conversion. A blank directory gets no higher
  // level, because it may stand in for one that is not mounted, and running mounts would believe that level.
  const Level level = std::max(parts_->leading.names.level(), oldest_level());
  // Only a restore takes back changes that were answered.
  const bool is_log_whole = member_.restored_over() == 0;
  Command::Body body = BeginEpoch{.start = incarnation.start, .level = level, .is_log_whole = is_log_whole};
  const Result<Outcome> begun = co_await parts_->leading.submitter.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(begun));
  MENDFS_CO_TRY_VOID(parts_->stale.load());
  MENDFS_CO_TRY_VOID(parts_->leading.map.state());
  MENDFS_CO_TRY_VOID(parts_->sessions.load());
  MENDFS_CO_TRY_VOID(parts_->locks.load());
  parts_->leadership.on_leading([this]() -> Result<void> {
    MENDFS_TRY_VOID(parts_->lists.start());
    MENDFS_TRY_VOID(parts_->heartbeats.start());
    parts_->lost.start();
    parts_->sessions.start();
    parts_->locks.start();
    parts_->cuts.start();
    parts_->holders.start(options_.server.plan);
    return {};
  });
  Restorer::Waiting waiting = reporter_of_waits();
  if (member_.restored_over() > 0)
    co_return co_await parts_->restorer.restore(options_.server.place, std::move(waiting));
  MENDFS_CO_TRY(const RestoreRecord last_restore, parts_->leading.names.last_restore());
  if (last_restore.is_unfinished)
    parts_->leading.read_only.turn_on(
        "old metadata was accepted, and the leader changed before all files were compared with the data: call "
        "ring.accept_old_metadata again");
  co_return co_await parts_->leadership.take(std::move(waiting));
}

Task<std::string> LeaderService::submit(std::string packed) {
  Result<Command> command = decode_command(packed);
  protocol::ControlReply reply{.code = ErrorCode::Malformed, .message = "no change that may be passed on", .body = {}};
  const bool is_known = command.ok() && traits_of(command->body).has(Special::Forwarded);
  if (!is_known) co_return pack(reply);
  Result<Outcome> outcome = co_await parts_->leading.submitter.submit(std::move(command->body));
  if (outcome.ok())
    reply = {.code = outcome->code, .message = std::move(outcome->message), .body = std::move(outcome->body)};
  else
    reply = {.code = outcome.code(), .message = outcome.error().message, .body = {}};
  co_return pack(reply);
}

bool LeaderService::answers_early(const std::string& method) const {
  if (member_.names().level() < kPromisedLevel) return parts_->conversion.lets_through(method);
  // The dataservers for which a leader waits may have other addresses by now.
  return method == "ring.announce" && waits_for_others();
}

Task<Result<std::string>> LeaderService::answer(rpc::Call call) {
  auto [promise, future] = make_promise<Result<std::string>>(env_.loop);
  Question question(*this, promise);
  const Conversion& conversion = parts_->conversion;
  const bool is_of_conversion = conversion.is_waiting() && conversion.methods().has(call.method);
  question.work.spawn(run(is_of_conversion ? &conversion.methods() : &parts_->methods, std::move(call), promise));
  co_return co_await future;
}

Task<void> LeaderService::run(const rpc::MethodTable* methods, rpc::Call call, Promise<Result<std::string>> answer) {
  std::string reply = co_await methods->answer(std::move(call));
  answer.set(std::move(reply));
}

bool LeaderService::hurry_rescue_copies() { return parts_->rescue.hurry(); }

std::string LeaderService::health() const { return parts_->admin_methods.health(); }

Result<answers::ClusterStatus> LeaderService::status() { return parts_->admin_methods.describe_ring(); }

const CallTable& LeaderService::calls() const { return parts_->methods.calls(); }

bool LeaderService::fence_enforced(std::uint64_t number) const {
  ClusterMap& map = parts_->leading.map;
  // A blank metaserver knows no dataserver, but those of its lost metadata may still take writes.
  if (map.watch() == nullptr || !map.fence_enforced(number)) return false;
  // Silence counts only because the next grant brings the fence along. No grant brings one that a restore has lost.
  const Result<std::vector<protocol::Fence>> fences = parts_->leading.names.fences_above(number - 1);
  return fences.ok() && !fences->empty();
}

}  // namespace mendfs::metaserver
