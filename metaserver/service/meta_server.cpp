#include "metaserver/service/meta_server.h"

#include <fmt/format.h>

#include "metaserver/api/guest_replies.h"
#include "metaserver/api/metrics.h"
#include "metaserver/group/checkpoints.h"
#include "metaserver/group/group_methods.h"
#include "metaserver/group/group_news.h"
#include "metaserver/group/member.h"
#include "metaserver/recovery/group_recovery.h"
#include "metaserver/rescue/rescuer.h"
#include "metaserver/service/leader_service.h"
#include "metaserver/service/old_callers.h"
#include "metaserver/service/surfstore_methods.h"
#include "protocol/common/timing.h"
#include "rpc/client.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kStartLookEvery = std::chrono::milliseconds(100);
constexpr auto kLastChangesWait = std::chrono::milliseconds(500);
constexpr auto kLastChangesLookEvery = std::chrono::milliseconds(10);
constexpr const char* kMetaserverLabIsOff =
    "fault injection is off on this metaserver: to allow it, set lab = true in /etc/mendfs/metaserver.conf and restart "
    "the metaserver";

HttpReply plain(unsigned status, std::string text) {
  return {.status = status, .content_type = "text/plain; charset=utf-8", .body = std::move(text)};
}

}  // namespace

struct MetaServer::Parts : ConnectionHandler, GuestHandler {
  Parts(Env& world, MetaServerOptions what) : env(world), options(std::move(what)), old_callers(world.loop) {}

  Task<Result<void>> open();
  Task<void> lead_when_elected();
  Task<void> keep_group();
  Result<void> begin_to_lead();
  bool is_serving() const { return !is_stopping && service && service->is_serving(); }
  std::string not_serving() const;
  HttpReply turn_away() const;
  bool works() const;
  bool is_ready() const;
  HttpReply tell_state(bool is_good) const;
  Task<HttpReply> tell_metrics(Rights rights);
  Task<HttpReply> on_request(HttpRequest request) override { return on_guest(std::move(request), Rights::All); }
  Task<HttpReply> on_guest(HttpRequest request, Rights rights) override;
  Task<Result<std::string>> answer_as_leader(rpc::Call call);
  Task<void> on_stream(std::shared_ptr<FrameStream> stream) override;

  Env& env;
  MetaServerOptions options;
  OldCallers old_callers;
  std::string self;
  std::unique_ptr<Member> member;
  std::unique_ptr<GroupMethods> group_methods;
  std::unique_ptr<GroupRecovery> recovery;
  std::unique_ptr<Checkpoints> checkpoints;
  std::unique_ptr<Rescuer> rescuer;
  std::unique_ptr<SurfstoreMethods> surfstore_methods;
  rpc::MethodTable methods_of_all;
  std::unique_ptr<LeaderService> service;
  bool is_open = false;
  bool is_stopping = false;
  Scope scope;
  std::unique_ptr<Listener> listener;  // goes first, with all that it is answering
};

MetaServer::MetaServer(Env& env, MetaServerOptions options)
    : parts_(std::make_unique<Parts>(env, std::move(options))) {}
MetaServer::~MetaServer() = default;

Address MetaServer::address() const { return parts_->listener->address(); }

Task<Result<void>> MetaServer::start() {
  Parts& parts = *parts_;
  Result<std::unique_ptr<Listener>> listener = parts.env.network.listen(parts.options.address, parts);
  if (!listener.ok()) co_return listener.error();
  parts.listener = std::move(*listener);
  MENDFS_CO_TRY_VOID(co_await parts.open());
  // Others may take over from a member of a larger group at any moment, so there is nothing to wait for.
  bool has_told = false;
  while (parts.member->is_alone() && !parts.is_serving() && !parts.member->failure()) {
    if (parts.works() && !std::exchange(has_told, true)) parts.options.on_waiting();
    const Future<Unit> changed = parts.member->changed().next();
    (void)co_await changed.until(parts.env.loop.now() + kStartLookEvery);
  }
  if (parts.member->failure()) co_return *parts.member->failure();
  co_return Result<void>();
}

Task<Result<void>> MetaServer::Parts::open() {
  self = to_string(options.known_as.value_or(listener->address()));
  MemberOptions member_options{.self = self,
                               .founders = options.founders,
                               .joins = options.joins,
                               .filesystem = options.filesystem,
                               .place = options.place,
                               .log_segment_size = options.log_segment_size,
                               .checkpoint_bytes = options.checkpoint_bytes};
  member = std::make_unique<Member>(env, std::move(member_options));
  group_methods = std::make_unique<GroupMethods>(env, *member, [this] { return is_serving(); }, options.refer);
  group_methods->add_to(methods_of_all);
  recovery = std::make_unique<GroupRecovery>(env, *member, options.on_restore);
  recovery->add_to(methods_of_all);
  checkpoints = std::make_unique<Checkpoints>(env, *member, options.checkpoints_kept, options.on_restore);
  checkpoints->add_to(methods_of_all);
  rescuer = std::make_unique<Rescuer>(env, *member, options.on_restore);
  rescuer->add_to(methods_of_all);
  SurfstoreMethods::Hooks hooks{.is_serving = [this] { return is_serving(); },
                                .who_leads = [this] { return group_methods->who_leads(); },
                                .ask_here = [this](rpc::Call call) { return answer_as_leader(std::move(call)); }};
  surfstore_methods = std::make_unique<SurfstoreMethods>(env, *member, std::move(hooks));
  surfstore_methods->add_to(methods_of_all);
  old_callers.add_to(methods_of_all);
  MENDFS_CO_TRY_VOID(co_await member->open());
  is_open = true;
  rescuer->resume();
  scope.spawn(lead_when_elected());
  scope.spawn(keep_group());
  if (options.checkpoint_every > Duration(0)) scope.spawn(checkpoints->keep_making(options.checkpoint_every));
  co_return Result<void>();
}

/// A member that was deposed and elected again begins anew.
Task<void> MetaServer::Parts::lead_when_elected() {
  for (;;) {
    const raft::Standing standing = member->standing();
    if (service && (!standing.leads || standing.term != service->term())) {
      env.log.warn("the metaserver does not lead any more term={}", service->term());
      service.reset();
    }
    if (standing.leads && !service) {
      const Result<void> begun = begin_to_lead();
      if (!begun.ok()) member->fail(begun.error());
    }
    (void)co_await member->changed().next();
  }
}

Task<void> MetaServer::Parts::keep_group() {
  GroupNews news(env, *member, *group_methods);
  for (;;) {
    co_await sleep_for(env.loop, timing::kHeartbeatEvery);
    co_await group_methods->keep_members();
    co_await news.look();
  }
}

Result<void> MetaServer::Parts::begin_to_lead() {
  MENDFS_TRY_VOID(member->renew_names());
  LeaderService::Options service_options{.self = self,
                                         .server = options,
                                         .methods_of_all = methods_of_all,
                                         .old_callers = old_callers,
                                         .save_checkpoint = [this] { return checkpoints->make_detached(); },
                                         .on_serving = [this] { member->changed().notify_all(); }};
  service_options.redundancy = {.block_size = options.block_size,
                                .copy_count = options.copy_count,
                                .write_min = options.write_min.value_or(options.copy_count)};
  service = std::make_unique<LeaderService>(env, *member, member->standing().term, std::move(service_options));
  return {};
}

/// Why clients are not answered here.
std::string MetaServer::Parts::not_serving() const {
  if (is_stopping) return "stopping";
  if (!is_open) return "starting: the metadata is being read";
  if (service) return "starting: " + service->waits_for();
  return group_methods->who_leads();
}

HttpReply MetaServer::Parts::turn_away() const {
  HttpReply reply = plain(503, not_serving() + "\n");
  if (!is_stopping && (!is_open || service)) reply.reason = Reason::Starting;
  return reply;
}

/// It serves, or only others keep it from that.
bool MetaServer::Parts::works() const {
  if (!is_open || is_stopping) return false;
  return is_serving() || !member->is_alone() || (service && service->waits_for_others());
}

/// It serves, or can name the member that leads.
bool MetaServer::Parts::is_ready() const {
  if (is_serving()) return true;
  if (!works() || service || member->replica() == nullptr || member->standing().leader.is_zero()) return false;
  return member->replica()->status().role == raft::Role::Follower;
}

HttpReply MetaServer::Parts::tell_state(bool is_good) const {
  if (is_open && member->failure()) return plain(503, "stopped: " + member->failure()->message + "\n");
  if (!is_good && !is_serving()) return turn_away();
  return plain(is_good ? 200 : 503, is_serving() ? service->health() : not_serving() + "\n");
}

Task<HttpReply> MetaServer::Parts::tell_metrics(Rights rights) {
  if (!is_serving()) co_return metrics_reply(Error{ErrorCode::Unavailable, not_serving()}, {});
  const CallTable calls = service->calls();
  rpc::Call question{"ring.health", {}};
  Result<std::string> status = co_await answer_as_leader(std::move(question));
  if (status.ok() && rights != Rights::All) *status = reply_for_guest("ring.health", std::move(*status));
  HttpReply reply = metrics_reply(status, calls);
  if (!is_serving()) co_return reply;
  rpc::Call of_mounts{"mount.events", {}};
  const Result<std::string> events = co_await answer_as_leader(std::move(of_mounts));
  reply.body += mount_metrics(events);
  co_return reply;
}

Task<HttpReply> MetaServer::Parts::on_guest(HttpRequest request, Rights rights) {
  if (request.target == "/health") co_return tell_state(works());
  if (request.target == "/ready") co_return tell_state(is_ready());
  if (request.target == "/metrics") co_return co_await tell_metrics(rights);
  if (request.target != rpc::kTarget)
    co_return plain(404, "XML-RPC is at /RPC2, the state at /health, /ready and /metrics\n");
  if (request.method != "POST") co_return plain(405, "XML-RPC takes POST\n");
  if (!is_open) co_return turn_away();
  HttpReply reply;
  Result<rpc::Call> call = rpc::parse_call(request.body);
  if (!call.ok()) {
    reply.body = rpc::write_fault(call.error());
    co_return reply;
  }
  if (call->method == "surfstore.crash" && !options.has_lab) {
    reply.body = rpc::write_fault({ErrorCode::NotPermitted, kMetaserverLabIsOff});
    co_return reply;
  }
  if (options.hides_surfstore && rights != Rights::All)
    rights = allows(rights, Rights::Status) ? Rights::Status : Rights::None;
  call->rights = rights;
  if (call->method == "ring.announce" && rights == Rights::All) rescuer->hear_announcement(call->parameters);
  // A leader tells of all its methods.
  const bool is_of_all = methods_of_all.has(call->method) && !(is_serving() && call->method.starts_with("system."));
  if (!is_of_all && !is_serving() && (is_stopping || !service || !service->answers_early(call->method))) {
    if (!member->failure() && member->names().level() < kPromisedLevel) old_callers.hear(*call);
    co_return turn_away();
  }
  if (is_of_all) {
    reply.body = co_await methods_of_all.answer(std::move(*call));
  } else {
    const std::string method = call->method;
    Result<std::string> answer = co_await answer_as_leader(std::move(*call));
    reply.body = answer.ok() ? std::move(*answer) : rpc::write_fault(answer.error());
    if (rights != Rights::All) reply.body = reply_for_guest(method, std::move(reply.body));
  }
  co_return reply;
}

/// A leader that was stopped for a while does not know that there is another one: it makes sure before the answer
/// leaves.
Task<Result<std::string>> MetaServer::Parts::answer_as_leader(rpc::Call call) {
  Result<std::string> answer = co_await service->answer(std::move(call));
  if (!answer.ok() || member->is_alone()) co_return answer;
  const Result<void> leads = co_await member->confirm_leading();
  if (leads.ok()) co_return answer;
  co_return Error{ErrorCode::OutcomeUnknown, "this metaserver does not lead any more: " + leads.error().message};
}

Task<void> MetaServer::Parts::on_stream(std::shared_ptr<FrameStream> stream) {
  if (is_open) co_await member->peers().serve(std::move(stream));
}

bool MetaServer::is_serving() const { return parts_->is_serving(); }

bool MetaServer::votes() const {
  if (!parts_->member || parts_->member->replica() == nullptr) return false;
  const raft::Status status = parts_->member->replica()->status();
  for (const raft::MemberStatus& each : status.members)
    if (each.is_self) return each.member.votes;
  return false;
}

bool MetaServer::fence_enforced(std::uint64_t number) const {
  return parts_->is_serving() && parts_->service->fence_enforced(number);
}

Task<Result<answers::ClusterStatus>> MetaServer::status() {
  Parts& parts = *parts_;
  if (!parts.is_serving()) co_return Error{ErrorCode::Unavailable, parts.not_serving()};
  Result<answers::ClusterStatus> status = parts.service->status();
  MENDFS_CO_TRY_VOID(co_await parts.member->confirm_leading());
  co_return status;
}

Task<Error> MetaServer::failed() {
  Member& member = *parts_->member;
  while (!member.failure()) (void)co_await member.changed().next();
  co_return *member.failure();
}

Task<void> MetaServer::stop() {
  Parts& parts = *parts_;
  if (!parts.is_open || parts.is_stopping) co_return;
  co_await parts.group_methods->hand_over();
  parts.is_stopping = true;
  const Result<void> saved = co_await parts.member->save_at_end();
  if (!saved.ok())
    parts.env.log.error("the metadata could not be saved at the end error=\"{}\"", saved.error().message);
  // This host may be installed anew before the next start.
  const Time deadline = parts.env.loop.now() + kLastChangesWait;
  while (parts.service && parts.env.loop.now() < deadline && parts.service->hurry_rescue_copies())
    co_await sleep_for(parts.env.loop, kLastChangesLookEvery);
}

}  // namespace mendfs::metaserver
