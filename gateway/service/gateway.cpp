#include "gateway/service/gateway.h"

#include <fmt/core.h>

#include <chrono>
#include <utility>

#include "answers/guest_view.h"
#include "base/metrics_text.h"
#include "env/addresses.h"
#include "gateway/compat/coordinator_routes.h"
#include "gateway/compat/pages.h"
#include "gateway/compat/store_routes.h"
#include "gateway/dashboard/dashboard_routes.h"
#include "gateway/dav/routes.h"
#include "gateway/service/folder_routes.h"
#include "gateway/service/link_routes.h"
#include "gateway/service/tree_routes.h"
#include "gateway/site/metrics.h"
#include "gateway/site/replies.h"

namespace mendfs::gateway {
namespace {

constexpr Duration kTidyPause = std::chrono::milliseconds(10);
constexpr std::size_t kTextConnectionsMax = 256;

Answer tell_health(Exchange&, Arguments) { co_return text_reply("OK"); }

Answer tell_status(Cluster* cluster, Tree* tree, const Caller* caller, bool has_lab) {
  if (!caller->is_admin()) co_return error_reply(403, "This is for administrators. Your files are under /fs/.");
  Result<answers::StatusReport> report = co_await cluster->status();
  if (report && caller->is_guest) answers::hide_private_names(*report);
  Json status;
  if (!report) {
    status["state"] = "down";
    status["error"] =
        fmt::format("the metaserver {} does not answer: {}", to_string(cluster->metaserver()), report.error().message);
  } else {
    status = answers::json_of_report(*report, rpc::LargeIntegers::AsNumbers);
    const Result<protocol::StatFsReply> space = co_await tree->in_time(tree->filesystem().statfs());
    if (space) status["space"] = {{"total_bytes", space->total_bytes}, {"free_bytes", space->free_bytes}};
  }
  status["metaserver"] = to_string(cluster->metaserver());
  status["lab"] = has_lab;
  co_return json_reply(status);
}

/// The logical clock is the metaserver's log, which orders all changes whatever the clocks say.
Answer tell_time(Cluster* cluster, ClockSync clock, double now) {
  constexpr double kErrorPerSecond = 0.5;  // adjtimex(2): 500 ppm, in milliseconds
  MENDFS_CO_TRY(const answers::StatusReport status, co_await cluster->status());
  Json answer;
  answer["time_drift_ms"] = clock.offset_ms;
  answer["last_ntp_sync"] = clock.is_kept_right ? now - clock.error_ms_max / kErrorPerSecond : 0;
  answer["logical_clock"] = status.index;
  answer["ntp_sync_status"] = clock.is_kept_right ? 1 : 0;
  co_return json_reply(answer);
}

s3::Names s3_names(const GatewayOptions& options) {
  s3::Names names{options.guard.own_names, options.guard.machine_names, options.is_s3_url_given ? options.s3_url : ""};
  for (const std::string& url : {options.url, options.s3_url})
    if (const std::optional<std::string> authority = split_target(url).authority) names.others.push_back(*authority);
  return names;
}

}  // namespace

Gateway::Gateway(Env env, ByteNetwork& byte_network, Threads& threads, GatewayOptions options)
    : env_(env),
      byte_network_(byte_network),
      options_(std::move(options)),
      filesystem_(env.loop, env.network, env.random, env.log, core_options(), core_hooks()),
      tree_(env.loop, env.random, filesystem_, options_.user),
      uploads_(tree_, threads, draft_mark(options_.client.client_name)),
      files_(tree_, uploads_, threads, options_.folder),
      cluster_(env.loop, env.network, options_.client.metaservers),
      accounts_(
          env.loop,
          [this](std::string edition) { return cluster_.users(std::move(edition), options_.url, options_.s3_url); }),
      history_(env.loop, cluster_),
      clock_(env.loop, env.log, options_.clock),
      jobs_(env.loop, env.log),
      backend_{tree_, uploads_, files_, cluster_, threads, options_.node_ports},
      guard_(env.loop, threads, env.random, accounts_, options_.guard),
      chunks_(backend_, env.log) {
  tree_.follow(accounts_);
  add_main_site();
  for (std::uint32_t slot = 0; slot < options_.node_ports.size(); ++slot)
    add_site(options_.node_ports[slot], [&](Routes& routes) { add_node_routes(routes, backend_, slot); });
}

Gateway::~Gateway() = default;

client::Options Gateway::core_options() {
  client::Options options = options_.client;
  options.load = &load_;
  return options;
}

client::Hooks Gateway::core_hooks() {
  client::Hooks hooks;
  hooks.invalidate = [this](InodeNumber inode) { tree_.forget(inode); };
  hooks.forget_pages = [this](InodeNumber inode, const std::function<void()>& when_done) {
    tree_.forget(inode);
    when_done();
  };
  return hooks;
}

ByteNetwork& Gateway::http_network() {
  if (options_.tls != nullptr) return *options_.tls;
  return options_.proxied != nullptr ? *options_.proxied : byte_network_;
}

void Gateway::add_site(std::uint16_t port, const std::function<void(Routes&)>& fill) {
  sites_.push_back({port, std::make_unique<Site>(env_.loop, env_.log, guard_, load_, options_.user.uid)});
  fill(sites_.back().site->routes());
}

void Gateway::add_main_site() {
  add_site(options_.address.port, [&](Routes& routes) {
    routes.add("GET", "/health", &tell_health);
    routes.add("GET", "/metrics", [this](Exchange&, Arguments) { return tell_metrics(); });
    routes.add_for_users("GET", "/api/status", [this](Exchange&, const Caller& caller, Arguments) {
      return tell_status(&cluster_, &tree_, &caller, options_.has_lab);
    });
    routes.add("GET", "/api/time/sync", [this](Exchange&, Arguments) {
      const double now = static_cast<double>(env_.loop.wall_now()) / 1e9;
      return tell_time(&cluster_, clock_.now(), now);
    });
    routes.add_for_users("GET", "/web/*",
                         [](Exchange&, const Caller&, Arguments names) { return show_web_file(std::move(names[0])); });
    add_tree_routes(routes, tree_, uploads_);
    add_folder_routes(routes, tree_, uploads_);
    dav::add_routes(routes, tree_, uploads_);
    add_link_routes(routes, tree_, uploads_);
    add_coordinator_routes(routes, backend_);
    add_key_routes(routes, backend_);
    add_chunk_routes(routes, backend_);
    add_node_list_routes(routes, backend_);
    add_dashboard_routes(routes, backend_, history_, options_.has_lab);
  });
}

Answer Gateway::tell_metrics() {
  const Result<answers::StatusReport> status = co_await cluster_.status();
  const HttpServer& server = sites_.front().site->server();
  GatewayState state;
  state.connections = server.connection_count();
  state.answers = server.answer_counts();
  state.client = filesystem_.counters();
  state.clock = clock_.now();
  state.jobs = jobs_.states();
  Reply reply;
  reply.fields = {{"Content-Type", kMetricsContentType}};
  reply.body = write_metrics(status, state);
  co_return reply;
}

Result<void> Gateway::listen_for_text() {
  std::vector<std::uint16_t> chunk_ports = options_.text_ports;
  if (!chunk_ports.empty()) chunk_ports.erase(chunk_ports.begin());
  master_ = std::make_unique<MasterPort>(backend_, env_.log, std::move(chunk_ports));
  for (std::size_t i = 0; i < options_.text_ports.size(); ++i) {
    TextPort& handler = i == 0 ? static_cast<TextPort&>(*master_) : chunks_;
    handler.close_while([this] { return guard_.closes_text_ports(); });
    const Address address{options_.address.host, options_.text_ports[i]};
    MENDFS_TRY(text_listeners_.emplace_back(), byte_network_.listen(address, kTextConnectionsMax, handler));
  }
  return {};
}

Task<Result<void>> Gateway::load_accounts() {
  MENDFS_CO_TRY_VOID(co_await accounts_.load());
  if (accounts_.has_ever_had_any() || options_.guard.anonymous != GuardOptions::Anonymous::Never)
    co_return Result<void>{};
  co_return Error{ErrorCode::InvalidArgument, "--listen " + options_.address.host +
                                                  " lets other machines in: add a user (mend user add), set "
                                                  "--password-file, or say --no-password to give them all files"};
}

Task<Result<void>> Gateway::start() {
  MENDFS_CO_TRY_VOID(co_await filesystem_.mount());
  const Result<void> loaded = co_await load_accounts();
  if (!loaded) {
    co_await filesystem_.unmount(env_.loop.now() + kAnswerWaitMax);
    co_return loaded;
  }
  // Before the port that says whether the gateway is up.
  if (options_.s3_port != 0) {
    s3_.emplace(jobs_, tree_, uploads_, accounts_, backend_.threads, env_.log, load_, s3_names(options_));
    MENDFS_CO_TRY_VOID(s3_->start(http_network(), {options_.address.host, options_.s3_port}));
  }
  for (const Port& port : sites_) {
    const Address address{options_.address.host, port.number};
    MENDFS_CO_TRY_VOID(port.site->server().listen(http_network(), address));
  }
  MENDFS_CO_TRY_VOID(listen_for_text());
  clock_.start();
  history_.start();
  sweeper_.emplace(jobs_, tree_, cluster_, draft_mark(options_.client.client_name)).start();
  env_.log.info("serving {} address={} metaserver={}", options_.tls != nullptr ? "https" : "http",
                to_string(options_.address), to_string(options_.client.metaservers));
  co_return Result<void>{};
}

Task<void> Gateway::stop(Time deadline) {
  sweeper_.reset();
  text_listeners_.clear();
  sites_.clear();
  s3_.reset();
  while (!uploads_.is_tidy() && env_.loop.now() < deadline) co_await sleep_for(env_.loop, kTidyPause);
  co_await filesystem_.unmount(deadline);
}

}  // namespace mendfs::gateway
