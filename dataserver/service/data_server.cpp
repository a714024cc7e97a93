#include "dataserver/service/data_server.h"

#include <fmt/core.h>

#include <utility>

#include "base/metrics_text.h"
#include "dataserver/rebuild/rebuild.h"
#include "dataserver/replication/replica.h"
#include "dataserver/service/adoption.h"
#include "dataserver/service/block_methods.h"
#include "dataserver/service/check_methods.h"
#include "dataserver/service/control.h"
#include "dataserver/service/event_methods.h"
#include "dataserver/service/metrics.h"
#include "dataserver/service/node_methods.h"
#include "dataserver/service/old_directory.h"
#include "dataserver/service/rescue_methods.h"
#include "dataserver/service/scrubber.h"
#include "env/addresses.h"
#include "env/future.h"
#include "env/job.h"
#include "protocol/block/serve.h"
#include "protocol/common/timing.h"
#include "rpc/client.h"
#include "rpc/method_table.h"
#include "rpc/xml.h"

namespace mendfs::dataserver {
namespace {

/// What stands on an open store. Members are destroyed from the last to the first.
struct Service {
  Service(Env& env, std::unique_ptr<store::BlockStore> opened, const Control::Settings& settings,
          const ScrubOptions& scrub, std::function<void(Error)> fail)
      : store(std::move(opened)),
        replica(env, *store,
                [this, fail](Error why) {
                  if (store->usable()) fail(std::move(why));
                }),
        jobs(env.loop, env.log),
        rebuild(env, jobs, *store, replica),
        control({env, *store, replica, rebuild, fail}, settings),
        node_methods(env, *store, replica, rebuild, control),
        block_methods(env, *store, replica),
        check_methods(env.loop, *store, replica),
        event_methods(env, replica, calls),
        rescue_methods(env, *store),
        scrubber(env, jobs, *store, replica, scrub) {
    control.add_methods(table);
    node_methods.add_methods(table);
    block_methods.add_methods(table);
    check_methods.add_methods(table);
    event_methods.add_methods(table);
    rescue_methods.add_methods(table);
    scrubber.add_methods(table);
    scrubber.after_pass([this, rate = scrub.bytes_per_second] { rescue_methods.scrub(rate); });
    scope.spawn(stop_with_store(std::move(fail)));
  }

  /// A store that fails tells the next start why. The process must not end before, whoever has noticed the failure.
  Task<void> stop_with_store(std::function<void(Error)> fail) {
    const Error why = co_await store->failed();
    replica.node().stop_if_store_failed(why);
    fail(why);
  }

  std::unique_ptr<store::BlockStore> store;
  rpc::MethodTable table;
  CallTable calls;
  replication::Replica replica;
  JobRunner jobs;
  rebuild::Rebuild rebuild;
  Control control;
  NodeMethods node_methods;
  BlockMethods block_methods;
  CheckMethods check_methods;
  EventMethods event_methods;
  RescueMethods rescue_methods;
  Scrubber scrubber;
  Scope scope;
};

HttpReply starting_reply() { return {503, "text/plain", "the store is being opened\n", Reason::Starting}; }

HttpReply stopped_reply() {
  return {503, "text/plain", "taken out by node.stop: node.start takes it in again\n", Reason::TakenOut};
}

HttpReply text_reply(unsigned status, std::string body) { return {status, "text/plain", std::move(body)}; }

/// block.put and block.remove count as fault injection, because they change blocks whatever snapshots hold them.
Result<rpc::Call> parse_allowed_call(const std::string& body, bool has_lab) {
  Result<rpc::Call> call = rpc::parse_call(body);
  if (!call.ok() || has_lab) return call;
  for (const char* method : {"block.corrupt", "block.put", "block.remove", "node.stop"})
    if (call->method == method)
      return Error{ErrorCode::NotPermitted,
                   "fault injection is off on this dataserver: to allow it, set lab = true in "
                   "/etc/mendfs/dataserver.conf and restart the dataserver"};
  return call;
}

}  // namespace

class DataServer::Parts final : public ConnectionHandler, public GuestHandler {
 public:
  Parts(Env& environment, DataServerOptions given)
      : env(environment),
        options(std::move(given)),
        failure(make_promise<Error>(environment.loop)),
        reopened(environment.loop) {}

  Task<HttpReply> on_request(HttpRequest request) override { return on_guest(std::move(request), Rights::All); }
  Task<HttpReply> on_guest(HttpRequest request, Rights rights) override;
  Task<void> on_stream(std::shared_ptr<FrameStream> stream) override;
  Task<Result<void>> start();
  Result<void> listen();
  Task<Result<void>> open();
  Task<HttpReply> answer_stopped(HttpRequest request, Rights rights);
  Task<Result<rpc::Value>> ask_to_stop();
  Task<void> stop_soon();
  Task<void> reopen();
  OwnLine own_line() const;
  StorePlace own_place() const;
  Task<std::optional<HttpReply>> answer_unconverted(const HttpRequest* request, Rights rights);
  Task<void> ask_until_converted();
  void convert();

  Env& env;
  DataServerOptions options;
  std::pair<Promise<Error>, Future<Error>> failure;
  bool is_stopped = false;                    // by node.stop
  std::optional<OldDirectory> old_directory;  // until its conversion begins
  std::optional<Time> no_leader_since;        // for the next open(): see Control::Settings
  Signal reopened;
  Scope scope;
  std::unique_ptr<Service> service;    // once the store is open
  std::unique_ptr<Listener> listener;  // last: destroyed first, with all that is being answered
};

Task<HttpReply> DataServer::Parts::on_guest(HttpRequest request, Rights rights) {
  if (is_stopped) co_return co_await answer_stopped(std::move(request), rights);
  if (old_directory) {
    std::optional<HttpReply> answered = co_await answer_unconverted(&request, rights);
    if (answered) co_return std::move(*answered);
  }
  if (!service) co_return starting_reply();
  if (request.target == "/health" || request.target == "/ready") {
    // One that waits for a metaserver is ready: the first mount can adopt it.
    const bool is_good = request.target == "/health" || !has_left(service->store->superblock());
    HttpReply reply = text_reply(is_good ? 200 : 503, service->node_methods.health());
    reply.content_type = "application/json";
    co_return reply;
  }
  if (request.target == "/metrics") {
    const Result<answers::DataserverStatus> status = service->node_methods.status_struct();
    if (!status) co_return text_reply(500, status.error().message + "\n");
    HttpReply reply = text_reply(200, write_metrics(*status, service->calls, service->scrubber.age(),
                                                    options.scrub.every, service->jobs.states()));
    reply.content_type = kMetricsContentType;
    co_return reply;
  }
  if (request.target != rpc::kTarget)
    co_return text_reply(
        404,
        "XML-RPC is at /RPC2 (system.listMethods says what there is), the state at /health, /ready and /metrics\n");
  if (request.method != "POST") co_return text_reply(405, "XML-RPC calls are POSTed\n");
  HttpReply reply;
  Result<rpc::Call> call = parse_allowed_call(request.body, options.has_lab);
  if (call.ok()) {
    call->rights = rights;
    reply.body = co_await service->table.answer(std::move(*call));
  } else {
    reply.body = rpc::write_fault(call.error());
  }
  co_return reply;
}

Task<void> DataServer::Parts::on_stream(std::shared_ptr<FrameStream> stream) {
  if (!service) co_return;
  co_await protocol::serve_stream(env.loop, env.log, std::move(stream), service->replica, &service->calls);
}

/// Nothing is done while it is stopped, but to start it.
Task<HttpReply> DataServer::Parts::answer_stopped(HttpRequest request, Rights rights) {
  const Result<rpc::Call> call = rpc::parse_call(request.body);
  if (request.target != rpc::kTarget || !call || call->method != "node.start" || rights != Rights::All)
    co_return stopped_reply();
  is_stopped = false;
  scope.spawn(reopen());
  HttpReply reply;
  reply.body = rpc::write_reply(rpc::Value(true));
  co_return reply;
}

Task<void> DataServer::Parts::reopen() {
  const Result<void> opened = co_await open();
  if (!opened) failure.first.set(opened.error());
  reopened.notify_all();
}

/// Returns nothing if the call has begun the conversion. The store is open by then, and answers the call.
Task<std::optional<HttpReply>> DataServer::Parts::answer_unconverted(const HttpRequest* request, Rights rights) {
  const std::string why = fmt::format("{}\n", kAwaitsConversion);
  if (request->target == "/health" || request->target == "/ready") co_return text_reply(200, why);
  HttpReply reply{503, "text/plain", why, Reason::Starting};
  Result<rpc::Call> call = rpc::parse_call(request->body);
  if (request->target != rpc::kTarget || !call.ok()) co_return reply;
  call->rights = rights;
  if (const std::optional<rpc::Value> answer = old_directory->answer(*call, env.loop.now())) {
    reply = HttpReply();
    reply.body = rpc::write_reply(*answer);
    co_return reply;
  }
  if (!old_directory->is_converted_by(*call)) co_return reply;
  // A dataserver that has only just begun to listen gives up no group. This one has listened all the time, and a call
  // of a leader would have converted it.
  if (call->method == protocol::RefuseGroupRequest::kMethod) no_leader_since = old_directory->waiting_since;
  const Future<Unit> opened = reopened.next();
  convert();
  (void)co_await opened;
  co_return std::nullopt;
}

Task<void> DataServer::Parts::ask_until_converted() {
  const ClusterId cluster = old_directory->superblock.cluster;
  std::vector<Address> metaservers = options.metaservers;
  if (const Result<std::vector<Address>> known = parse_addresses(old_directory->superblock.metaserver); known.ok())
    metaservers.insert(metaservers.end(), known->begin(), known->end());
  while (old_directory) {
    const bool is_converted = co_await is_metadata_converted(&env, cluster, metaservers);
    if (is_converted) convert();
    co_await sleep_for(env.loop, timing::kHeartbeatEvery);
  }
}

void DataServer::Parts::convert() {
  // Without a listener the program is ending.
  if (!old_directory || !listener) return;
  env.log.warn("the directory is converted now, and earlier versions can no longer open it from={} to={}",
               old_directory->superblock.level, oldest_level());
  old_directory.reset();
  scope.spawn(reopen());
}

Task<Result<rpc::Value>> DataServer::Parts::ask_to_stop() {
  scope.spawn(stop_soon());
  co_return rpc::Value(true);
}

Task<void> DataServer::Parts::stop_soon() {
  co_await sleep_for(env.loop, Duration(0));  // the answer goes out first
  // Without a listener the program is ending, and stop() still uses the service.
  if (!service || !listener) co_return;
  env.log.warn("taken out of service on request: node.start takes it in again");
  is_stopped = true;
  options.listen = listener->address();
  listener.reset();
  // First: the store takes a while to close, and callers are to hear why nothing is done.
  const Result<void> listening = listen();
  service.reset();
  if (!listening) failure.first.set(listening.error());
}

Result<void> DataServer::Parts::listen() {
  const Address self = options.addresses.at(options.index);
  MENDFS_TRY(listener, env.network.listen(options.listen.value_or(self), *this));
  return {};
}

Task<Result<void>> DataServer::Parts::start() {
  MENDFS_CO_TRY_VOID(listen());
  Result<store::Superblock> superblock = store::load_superblock(env.disk);
  // open() makes a new store, or explains what to do about a damaged one.
  if (superblock.code() == ErrorCode::NotFound || superblock.code() == ErrorCode::Corruption) co_return co_await open();
  // Any other error may pass, and open() would then convert an old directory too early.
  if (!superblock.ok()) co_return superblock.error();
  if (!OldDirectory::is_one(*superblock)) co_return co_await open();
  MENDFS_CO_TRY_VOID(check_store(*superblock, own_line(), options.directory));
  old_directory = OldDirectory{
      .superblock = std::move(*superblock), .line = own_line(), .place = own_place(), .waiting_since = env.loop.now()};
  env.log.warn("this dataserver does not serve yet: {}", kAwaitsConversion);
  scope.spawn(ask_until_converted());
  co_return Result<void>();
}

OwnLine DataServer::Parts::own_line() const {
  return {options.joins ? protocol::kAnySlot : options.index, static_cast<std::uint32_t>(options.addresses.size())};
}

StorePlace DataServer::Parts::own_place() const {
  return {options.location, options.full_directory, options.allows_unmounted, options.unit};
}

Task<Result<void>> DataServer::Parts::open() {
  store::StoreOptions store_options = options.store;
  const std::string own =
      options.joins ? to_string(options.addresses.at(options.index)) : std::to_string(options.index);
  store_options.name = fmt::format("dataserver {} ({})", own, options.directory);
  MENDFS_CO_TRY(std::unique_ptr<store::BlockStore> store,
                co_await store::BlockStore::open(env, std::move(store_options)));
  Control::Settings settings;
  settings.line = own_line();
  settings.self = options.addresses.at(options.index);
  settings.metaservers = options.metaservers;
  settings.place = own_place();
  settings.no_leader_since = std::exchange(no_leader_since, std::nullopt);
  MENDFS_CO_TRY_VOID(check_store(store->superblock(), settings.line, options.directory));

  std::function<void(Error)> fail = [promise = failure.first](Error error) { promise.set(std::move(error)); };
  service = std::make_unique<Service>(env, std::move(store), settings, options.scrub, std::move(fail));
  service->table.measure(env.loop);
  service->table.add({"node.stop", "b:",
                      "Takes this dataserver out, as if its process was killed, to see what happens then. It answers "
                      "nothing until node.start, or another start of the process, takes it in again.",
                      [this](std::vector<rpc::Value>) { return ask_to_stop(); }});
  service->table.add({"node.start", "b:", "Takes a dataserver in again after node.stop.",
                      [](std::vector<rpc::Value>) -> Task<Result<rpc::Value>> { co_return rpc::Value(true); }});
  service->store->forget_recovery();
  service->control.start();
  service->event_methods.start();
  service->rescue_methods.start();
  service->scrubber.start();
  co_return Result<void>();
}

DataServer::DataServer(Env& env, DataServerOptions options)
    : parts_(std::make_unique<Parts>(env, std::move(options))) {}
DataServer::~DataServer() = default;

Task<Result<void>> DataServer::start() { return parts_->start(); }

Address DataServer::address() const { return parts_->listener->address(); }

store::BlockStore* DataServer::store() { return parts_->service ? parts_->service->store.get() : nullptr; }

const replication::Replica* DataServer::replica() const {
  return parts_->service ? &parts_->service->replica : nullptr;
}

Task<Error> DataServer::failed() { co_return co_await parts_->failure.second; }

Task<void> DataServer::stop() {
  parts_->listener.reset();
  if (!parts_->service) co_return;
  const Result<store::Position> synced = co_await parts_->service->store->sync();
  if (!synced.ok()) parts_->env.log.error("the store could not be synced error=\"{}\"", synced.error().message);
  replication::MetadataGuard& guard = parts_->service->replica.node().metadata_guard();
  if (!guard.is_saved()) {
    const Result<void> saved = co_await guard.save();
    if (!saved.ok()) parts_->env.log.error("the superblock could not be saved error=\"{}\"", saved.error().message);
  }
  // This comes last: the program may end before it does, and then the next start only takes longer.
  const Result<void> flushed = co_await parts_->service->store->shorten_tail();
  if (!flushed.ok()) parts_->env.log.warn("the index could not be flushed error=\"{}\"", flushed.error().message);
}

}  // namespace mendfs::dataserver
