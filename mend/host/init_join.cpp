// `mend init` and `mend join`: a host is set up in one command. mend/setup decides what is done.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <memory>
#include <utility>

#include "answers/cluster_status.h"
#include "answers/upgrade.h"
#include "env/future.h"
#include "env/posix/posix_world.h"
#include "env/posix/system/place.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/rescue.h"
#include "mend/host/arrival.h"
#include "mend/host/cluster_work.h"
#include "mend/host/this_host.h"
#include "mend/host/tokens.h"
#include "mend/setup/disk_plan.h"
#include "protocol/common/level.h"
#include "protocol/control/control_call.h"
#include "protocol/control/known_ring.h"

namespace mendfs::mend {
namespace {

constexpr Duration kFetchMax = std::chrono::seconds(10);

struct SetupOptions {
  std::string token = "-";
  std::vector<std::string> disks;
  std::string address;
  bool is_dry_run = false;
  bool restores = false;
};

/// `mend init` and `mend join` both work with this.
struct Setup {
  PosixWorld& world;
  const SetupOptions& options;
  HostFacts host;
};
using SetupWork = Task<Result<std::string>> (*)(Setup*);

/// Stands where a dataserver will, and notes whether it is called.
class Doorbell final : public ConnectionHandler {
 public:
  Task<HttpReply> on_request(HttpRequest /*request*/) override {
    has_rung = true;
    HttpReply reply;
    reply.status = 503;
    co_return reply;
  }
  Task<void> on_stream(std::shared_ptr<FrameStream> /*stream*/) override { co_return; }
  bool has_rung = false;
};

/// This runs before anything is written: a name that the others do not know, or a firewall, would leave the host half
/// joined.
Task<Result<void>> check_reached(Servers* servers, Network* network, Address address) {
  Doorbell bell;
  const Address everywhere{address.host.contains(':') ? "::" : "0.0.0.0", address.port};
  MENDFS_CO_TRY(const std::unique_ptr<Listener> listener, network->listen(everywhere, bell));
  std::vector<rpc::Value> parameters{to_string(address)};
  const Result<rpc::Value> answer = co_await servers->change("ring.announce", std::move(parameters));
  // An address that the leader knows is called with its next heartbeat.
  const Time deadline = servers->loop().now() + kFetchMax;
  while (answer.ok() && !bell.has_rung && servers->loop().now() < deadline)
    co_await sleep_for(servers->loop(), kLookAgainAfter);
  if (bell.has_rung) co_return Result<void>();
  if (!answer.ok() && answer.code() != ErrorCode::Refused) co_return answer.error();
  co_return Error(ErrorCode::Refused,
                  fmt::format("the metaserver {} cannot call this host at {}: give an address that it reaches with "
                              "--address, or open the ports {} and {} and up in the firewall",
                              servers->metaserver(), to_string(address), kMetaserverPort, address.port));
}

/// A leader that only this host does not reach must not be taken for none.
Task<Result<void>> check_no_leader(Loop* loop, Network* network, Address witness, const ClusterView* view) {
  protocol::KnownRingRequest request;
  (void)std::sscanf(view->filesystem.c_str(), "%16" SCNx64 "%16" SCNx64, &request.cluster.high, &request.cluster.low);
  MENDFS_CO_TRY(const protocol::KnownRingReply known,
                co_await protocol::call_control<protocol::KnownRingRequest>(*network, std::move(witness), request,
                                                                            loop->now() + kFetchMax));
  if (!known.hears_leader) co_return Result<void>();
  co_return Error(ErrorCode::Unavailable,
                  fmt::format("the metaserver {} leads, but does not serve this host ({}): let this host reach it, and "
                              "type this again",
                              known.leader.address, view->why_not_served));
}

/// A plan believes the leader: it puts other metadata aside, and renews the stores that the leader does not know.
Task<Result<void>> check_leader_is_current(Servers* servers, const ClusterView* view) {
  if (!view->is_served() || view->filesystem.empty()) co_return Result<void>();
  MENDFS_CO_TRY(const auto status, rpc::printable_answer<answers::ClusterStatus>(co_await servers->ask("ring.status")));
  if (status.read_only.empty()) co_return Result<void>();
  co_return Error(ErrorCode::Refused,
                  fmt::format("the metaserver {} is read-only, and this host may have newer metadata: stop that "
                              "metaserver, and type this again. It says: {}",
                              servers->metaserver(), status.read_only));
}

/// A leader of an earlier release and one that waits for the conversion both refuse some questions. A plan would take
/// that for a cluster without a leader.
Task<Result<void>> check_format_version(Servers* servers) {
  const Result<rpc::Value> answer = co_await servers->ask("upgrade.status");
  if (answer.code() == ErrorCode::NotSupported) co_return answer.error();
  const auto upgrade = rpc::printable_answer<answers::UpgradeStatus>(answer);
  if (!upgrade.ok()) co_return Result<void>();
  if (upgrade->level < kPromisedLevel)
    co_return Error(ErrorCode::Refused,
                    "nothing was changed, because the filesystem is not converted yet: `mend upgrade status` says what "
                    "the conversion waits for. Type this again afterwards");
  co_return check_release("this host", own_release(), upgrade->level);
}

Task<Result<void>> check_own_name(Setup* setup) {
  Address own{setup->host.name, kMetaserverPort};
  const Time deadline = setup->world.loop().now() + kFetchMax;
  const Result<void> found = co_await setup->world.env().network.look_up(std::move(own), deadline);
  if (found.ok()) co_return found;
  co_return Error(ErrorCode::Refused,
                  fmt::format("this host does not know the address of {}: add it to /etc/hosts, or give another name "
                              "or an IP address with --address",
                              setup->host.name));
}

/// Prepares the host. Returns the commands that somebody has to type, or nothing if its servers are started.
Result<std::string> start_servers(const Setup& setup, const HostPlan& plan) {
  const HostWorker worker(setup.options.is_dry_run);
  MENDFS_TRY_VOID(worker.prepare(plan));
  for (const std::string& note : plan.notes) say_now(note + "\n");
  if (!setup.host.has_systemd && (!plan.servers.empty() || plan.gateway))
    return fmt::format(
        "There is no systemd with the services of mendfs here. Type these commands, now and after each boot:\n\n"
        "    {}\n\n",
        fmt::join(commands_by_hand(setup.host, plan), "\n    "));
  MENDFS_TRY_VOID(worker.start(plan.servers));
  return std::string();
}

/// Returns the lines to print at the end. A dry run uses `view`, which any other run brings up to date.
Task<Result<std::string>> finish_setup(Setup* setup, const HostPlan* plan, Servers* servers, ClusterView* view) {
  std::string lines;
  if (!setup->options.is_dry_run) {
    MENDFS_CO_TRY(*view, co_await add_this_host(servers, plan->disks));
    lines = view->is_served() ? describe_protection(*view) : describe_wait(*view, plan->disks);
  } else if (view->is_served()) {
    say_now(describe_steps(steps_to_add(*view, look_at_coming_host(plan->disks))));
  }
  if (plan->gateway)
    MENDFS_CO_TRY_VOID(HostWorker(setup->options.is_dry_run).start({*plan->gateway}, view->is_served()));
  co_return lines;
}

/// A command that is typed again prints the same token.
Result<std::string> invite(const HostPlan& plan, const std::vector<Address>& metaservers, WallTime now) {
  MENDFS_TRY(const KeyLines key, read_key_lines(kKeyFile));
  MENDFS_TRY(std::vector<TokenRecord> records, TokenFolder(kKeyFile).list());
  std::erase_if(records, [&](const TokenRecord& record) { return !record.is_valid(now, key); });
  if (records.empty() && plan.changes_nothing()) return std::string("To let hosts join, make a token: mend token\n");
  if (records.empty()) {
    // Without a leader, only a dataserver that has its store can tell of the filesystem.
    const std::vector<ComingHost::Disk> disks = look_at_coming_host(plan.disks).disks;
    const Address& server =
        std::ranges::max_element(disks, {}, [](const auto& disk) { return disk.store.has_value(); })->address;
    MENDFS_TRY(records.emplace_back(), make_token(kKeyFile, server, metaservers, now));
  }
  return fmt::format(
      "Until {}, type on each other host, followed by its disks, or by none if it only mounts:\n\n    mend join {}\n",
      end_of_token(records.back()), records.back().token.text());
}

/// Returns the filesystem that this host or its disks belong to.
Task<ClusterView> look_for_filesystem(Servers* servers, const HostFacts* host) {
  if (!host->known.addresses.empty()) {
    const Result<ClusterView> served = co_await look_at_cluster(servers);
    if (served.ok() && !served->filesystem.empty()) co_return *served;
  }
  ClusterView view = cluster_of_stores(*host);
  co_await ask_other_metaservers(servers, &view, host->name);
  co_return view;
}

Task<Result<std::string>> run_init(Setup* setup) {
  const HostFacts& host = setup->host;
  KeyLines fresh;
  MENDFS_CO_TRY(fresh.secrets.emplace_back(), random_secret(kKeySize));
  cli::KnownMetaservers known = cli::KnownMetaservers::read();
  known.add({{host.name, kMetaserverPort}});
  const std::unique_ptr<Network> network = setup->world.network_with(host.key.value_or(fresh));
  Servers servers(setup->world.loop(), *network, {known.addresses, "of this host"});
  if (!host.known.addresses.empty()) MENDFS_CO_TRY_VOID(co_await check_format_version(&servers));
  ClusterView view = co_await look_for_filesystem(&servers, &host);
  MENDFS_CO_TRY_VOID(co_await check_leader_is_current(&servers, &view));
  MENDFS_CO_TRY(const HostPlan plan, plan_init(host, fresh, view, setup->options.restores));
  MENDFS_CO_TRY_VOID(co_await check_own_name(setup));
  if (setup->options.restores) say_now(describe_unasked(view.unasked));
  if (plan.changes_nothing()) say_now("This host is set up already.\n");
  MENDFS_CO_TRY(std::string lines, start_servers(*setup, plan));
  if (lines.empty()) {
    MENDFS_CO_TRY(lines, co_await finish_setup(setup, &plan, &servers, &view));
  }
  if (setup->options.is_dry_run) co_return lines;
  MENDFS_CO_TRY(const std::string invitation, invite(plan, known.addresses, setup->world.loop().wall_now()));
  co_return lines + invitation;
}

Task<Result<Grant>> fetch_key(PosixWorld* world, Token token) {
  KeyLines shown;
  shown.secrets.push_back(token.secret);
  const std::unique_ptr<Network> network = world->network_with(std::move(shown));
  const Result<std::string> answer =
      co_await network->post(token.server, kGrantTarget, host_name(), world->loop().now() + kFetchMax);
  if (answer.ok()) co_return Grant::parse(*answer);
  if (answer.reason() == Reason::WrongKey)
    co_return Error(ErrorCode::Refused,
                    fmt::format("{0} does not take this token: it is older than an hour, was revoked, or is for an "
                                "earlier key. Make another one on {0} with: mend token",
                                token.server.host));
  co_return Error(ErrorCode::Unavailable,
                  fmt::format("{}. Start that dataserver and let this host reach it, or make a token on another host "
                              "with: mend token",
                              answer.error().message));
}

/// Puts the cluster into `invitation`. An election is waited for, and so is the leader's notice that this host was off.
Task<Result<HostPlan>> look_and_plan(Servers* servers, const HostFacts* host, Address witness, Invitation* invitation,
                                     std::vector<Address> metaservers) {
  std::vector<Address> witnesses;
  witnesses.push_back(std::move(witness));
  const Time deadline = servers->loop().now() + kNoticeMax;
  ClusterView& view = invitation->cluster;
  for (;;) {
    MENDFS_CO_TRY(view, co_await look_at_cluster_or_ask(servers, witnesses));
    if (view.filesystem.empty())
      co_return Error(ErrorCode::Refused, "the filesystem is not made yet: on its first host, type mend host add");
    if (!view.is_served()) {
      // No store knows the metaserver that is to restore.
      view.spares = metaservers;
      co_await ask_other_metaservers(servers, &view, host->name);
    }
    if (!host->named.empty()) {
      MENDFS_CO_TRY_VOID(co_await check_leader_is_current(servers, &view));
    }
    Result<HostPlan> plan = plan_join(*host, *invitation);
    const bool is_sure = host->named.empty() || (view.is_served() && plan.code() != ErrorCode::Busy);
    if (is_sure || servers->loop().now() >= deadline) co_return plan;
    co_await sleep_for(servers->loop(), kLookAgainAfter);
  }
}

Task<Result<std::string>> run_join(Setup* setup) {
  const HostFacts& host = setup->host;
  MENDFS_CO_TRY(const Token token, read_token(setup->options.token));
  MENDFS_CO_TRY(const Grant grant, co_await fetch_key(&setup->world, token));
  const std::unique_ptr<Network> network = setup->world.network_with(grant.key);
  Servers servers(setup->world.loop(), *network, {grant.metaservers, "named by the token"});
  MENDFS_CO_TRY_VOID(co_await check_format_version(&servers));
  Invitation invitation{grant.key, {}};
  MENDFS_CO_TRY(const HostPlan plan,
                co_await look_and_plan(&servers, &host, token.server, &invitation, grant.metaservers));
  ClusterView& view = invitation.cluster;
  if (!view.is_served() && !plan.disks.empty()) {
    MENDFS_CO_TRY_VOID(co_await check_no_leader(&setup->world.loop(), network.get(), token.server, &view));
  }
  if (host.disks.empty() && !plan.disks.empty()) {
    MENDFS_CO_TRY_VOID(co_await check_own_name(setup));
    if (view.is_served()) {
      MENDFS_CO_TRY_VOID(co_await check_reached(&servers, network.get(), plan.disks.front().address));
    }
    if (!view.has_member_on(host.name)) view.spares.push_back({host.name, kMetaserverPort});
  }
  if (plan.changes_nothing()) say_now("This host is a member already, and has the key.\n");
  MENDFS_CO_TRY(std::string lines, start_servers(*setup, plan));
  if (lines.empty() && !plan.disks.empty()) {
    MENDFS_CO_TRY(lines, co_await finish_setup(setup, &plan, &servers, &view));
  }
  if (setup->options.is_dry_run || plan.changes_nothing()) co_return lines;
  const bool takes_key = std::ranges::any_of(plan.files, &FileChange::is_secret);
  if (takes_key && !host.known.addresses.empty() && plan.disks.empty())
    co_return std::string("This host has the new key. Its servers and mounts take it without a restart.\n");
  const auto member = std::ranges::find_if(view.members, &ClusterView::Metaserver::answers);
  if (!view.is_served() || member == view.members.end()) co_return lines;
  co_return fmt::format("{}To mount: mount -t mendfs {}:/ /mnt -o allow_other\n", lines, member->address.host);
}

Task<void> run_to_outcome(SetupWork work, Setup* setup, Outcome* outcome) {
  const Result<std::string> lines = co_await work(setup);
  *outcome = lines.ok() ? Outcome{kExitDone, *lines, ""} : complain(lines.error());
  if (lines.ok() && setup->options.is_dry_run) outcome->output += "Nothing was changed.\n";
  setup->world.loop().stop();
}

Outcome run_setup(SetupWork work, const SetupOptions& options, const std::string& key_file) {
  if (::geteuid() != 0) return {kExitNotWell, "", "only root sets a host up: type this with sudo"};
  if (!key_file.empty() && key_file != kKeyFile)
    return {kExitNoAnswer, "", fmt::format("a host is set up with the key in {}: leave --key out", kKeyFile)};
  Result<HostFacts> host = look_at_host(options.address, options.disks);
  if (!host.ok()) return complain(host.error());
  const Result<std::unique_ptr<PosixWorld>> world = PosixWorld::make({});
  if (!world.ok()) return complain(world.error());
  Setup setup{**world, options, std::move(*host)};
  Outcome outcome;
  Scope scope;
  (*world)->loop().post([&] { scope.spawn(run_to_outcome(work, &setup, &outcome)); });
  (*world)->loop().run();
  return outcome;
}

void add_setup_options(CLI::App& app, Choice& choice, const std::shared_ptr<SetupOptions>& options, SetupWork work) {
  app.add_option("disks", options->disks,
                 "The mount points of the data disks: empty folders, or disks that this host has used before")
      ->type_name("DISK...");
  app.add_option("--address", options->address,
                 "The name or IP address at which other hosts reach this one (default: its host name)")
      ->type_name("HOST");
  app.add_flag("--dry-run", options->is_dry_run, "Only print what would be done");
  app.callback([options, work, &choice] {
    choice.run_alone = [options, work, &choice] { return run_setup(work, *options, choice.key_file); };
  });
}

}  // namespace

void add_init(CLI::App& group, Choice& choice) {
  CLI::App& app = *group.add_subcommand(
      "init",
      "Create a new cluster, with this machine as its first host. This sets up the cluster key, a metaserver, a "
      "dataserver for each disk, a gateway, and their services. It prints a token for \"mend join\".");
  auto options = std::make_shared<SetupOptions>();
  app.add_flag("--restore", options->restores,
               "Recover the filesystem that is on these disks, after all metaservers have lost their directories");
  add_setup_options(app, choice, options, run_init);
}

void add_join(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<SetupOptions>();
  CLI::App& app =
      *group.add_subcommand("join",
                            "Join this machine to a cluster, or add disks to it. The command fetches the cluster key "
                            "and the addresses of the metaservers, so that this machine can mount the filesystem. With "
                            "disks, it also sets up a dataserver for each of them.");
  app.add_option("token", options->token,
                 "The token that mend init, mend token or mend key rotate printed. Without it, or with -, it is read "
                 "from standard input");
  add_setup_options(app, choice, options, run_join);
}

}  // namespace mendfs::mend
