// `mend init` and `mend join`: a host is set up in one command. mend/setup decides what is done.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "answers/upgrade.h"
#include "env/future.h"
#include "env/posix/posix_world.h"
#include "env/posix/system/place.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/host/cluster_work.h"
#include "mend/host/this_host.h"
#include "mend/host/tokens.h"
#include "protocol/common/level.h"

namespace mendfs::mend {
namespace {

constexpr Duration kFetchMax = std::chrono::seconds(10);

struct SetupOptions {
  std::string token = "-";
  std::vector<std::string> disks;
  std::string address;
  bool is_dry_run = false;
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
  const Address everywhere{address.host.find(':') == std::string::npos ? "0.0.0.0" : "::", address.port};
  MENDFS_CO_TRY(const std::unique_ptr<Listener> listener, network->listen(everywhere, bell));
  std::vector<rpc::Value> parameters{to_string(address)};
  const Result<rpc::Value> answer = co_await servers->change("ring.announce", std::move(parameters));
  if (bell.has_rung) co_return Result<void>();
  if (!answer.ok() && answer.code() != ErrorCode::Refused) co_return answer.error();
  co_return Error(ErrorCode::Refused,
                  fmt::format("the metaserver {} cannot call this host at {}: give an address that it reaches with "
                              "--address, or open the ports {} and {} and up in the firewall",
                              servers->metaserver(), to_string(address), kMetaserverPort, address.port));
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

/// Returns the lines to print at the end. A dry run uses `expected`, the cluster as it will be once this host's servers
/// run.
Task<Result<std::string>> set_host_up(Setup* setup, const HostPlan* plan, Servers* servers, ClusterView expected) {
  const HostWorker worker(setup->options.is_dry_run);
  MENDFS_CO_TRY_VOID(worker.prepare(*plan));
  std::string lines;
  for (const std::string& note : plan->notes) lines += note + "\n";
  if (plan->disks.empty()) co_return lines;
  std::vector<Service> gateways;
  if (plan->gateway) gateways.push_back(*plan->gateway);
  if (!setup->host.has_systemd && !(plan->servers.empty() && gateways.empty()))
    co_return fmt::format(
        "{}There is no systemd with the services of mendfs here. Type these commands, now and after each boot:\n\n"
        "    {}\n\n",
        lines, fmt::join(commands_by_hand(setup->host, *plan), "\n    "));
  MENDFS_CO_TRY_VOID(worker.start(plan->servers));
  if (setup->options.is_dry_run) {
    say_now(describe_steps(steps_to_add(expected, plan->disks)));
  } else {
    MENDFS_CO_TRY(const ClusterView view, co_await add_this_host(servers, plan->disks));
    lines += describe_protection(view);
  }
  MENDFS_CO_TRY_VOID(worker.start(gateways));
  co_return lines;
}

/// A command that is typed again prints the same token.
Result<std::string> invite(const HostPlan& plan, const std::vector<Address>& metaservers, WallTime now) {
  MENDFS_TRY(const KeyLines key, read_key_lines(kKeyFile));
  MENDFS_TRY(std::vector<TokenRecord> records, TokenFolder(kKeyFile).list());
  std::erase_if(records, [&](const TokenRecord& record) { return !record.is_valid(now, key); });
  if (records.empty() && plan.changes_nothing()) return std::string("To let hosts join, make a token: mend token\n");
  if (records.empty()) {
    MENDFS_TRY(records.emplace_back(), make_token(kKeyFile, plan.disks.front().address, metaservers, now));
  }
  return fmt::format(
      "Until {}, type on each other host, with its disks behind it, or with none if it only mounts:\n\n"
      "    mend join {}\n",
      end_of_token(records.back()), records.back().token.text());
}

Task<Result<std::string>> run_init(Setup* setup) {
  const HostFacts& host = setup->host;
  KeyLines fresh;
  MENDFS_CO_TRY(fresh.secrets.emplace_back(), random_secret(kKeySize));
  MENDFS_CO_TRY(const HostPlan plan, plan_init(host, fresh));
  MENDFS_CO_TRY_VOID(co_await check_own_name(setup));
  cli::KnownMetaservers known = host.known;
  known.add({{host.name, kMetaserverPort}});
  const std::unique_ptr<Network> network = setup->world.network_with(host.key.value_or(fresh));
  Servers servers(setup->world.loop(), *network, {known.addresses, "of this host"});
  ClusterView expected;
  expected.filesystem = known.filesystem;
  if (!known.filesystem.empty())
    for (const HostDisk& disk : host.disks)
      expected.dataservers.push_back({.address = disk.address, .host = host.name});
  if (plan.changes_nothing()) say_now("This host is set up already.\n");
  MENDFS_CO_TRY(const std::string lines, co_await set_host_up(setup, &plan, &servers, std::move(expected)));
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

Task<Result<std::string>> run_join(Setup* setup) {
  const HostFacts& host = setup->host;
  MENDFS_CO_TRY(Token token, read_token(setup->options.token));
  MENDFS_CO_TRY(const Grant grant, co_await fetch_key(&setup->world, std::move(token)));
  const std::unique_ptr<Network> network = setup->world.network_with(grant.key);
  Servers servers(setup->world.loop(), *network, {grant.metaservers, "named by the token"});
  const auto upgrade = rpc::from_answer<answers::UpgradeStatus>(co_await servers.ask("upgrade.status"));
  if (upgrade.ok()) {
    MENDFS_CO_TRY_VOID(check_release("this host", own_release(), static_cast<Level>(upgrade->level)));
  }
  MENDFS_CO_TRY(ClusterView view, co_await look_at_cluster(&servers));
  if (view.filesystem.empty())
    co_return Error(ErrorCode::Refused, "the filesystem is not made yet: on its first host, type mend host add");
  Invitation invitation{grant.key, view.filesystem, view.metaservers(), {}};
  for (const ClusterView::Dataserver& server : view.dataservers) invitation.hosts.insert(server.address.host);
  MENDFS_CO_TRY(const HostPlan plan, plan_join(host, invitation));
  if (host.disks.empty() && !plan.disks.empty()) {
    MENDFS_CO_TRY_VOID(co_await check_own_name(setup));
    MENDFS_CO_TRY_VOID(co_await check_reached(&servers, network.get(), plan.disks.front().address));
    view.spares.push_back({host.name, kMetaserverPort});
  }
  if (plan.changes_nothing()) say_now("This host is a member already, and has the key.\n");
  MENDFS_CO_TRY(const std::string lines, co_await set_host_up(setup, &plan, &servers, view));
  if (setup->options.is_dry_run || plan.changes_nothing()) co_return lines;
  const bool takes_key = std::ranges::any_of(plan.files, &FileChange::is_secret);
  if (takes_key && !host.known.addresses.empty() && plan.disks.empty())
    co_return std::string("This host has the new key. Its servers and mounts take it without a restart.\n");
  co_return fmt::format("{}To mount: mount -t mendfs {}:/ /mnt\n", lines, view.members.at(0).address.host);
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
  app.add_option("disks", options->disks, "Where the disks are mounted: empty folders")->type_name("DISK...");
  app.add_option("--address", options->address, "The name or IP address by which others call this host (its host name)")
      ->type_name("HOST");
  app.add_flag("--dry-run", options->is_dry_run, "Only print what would be done");
  app.callback([options, work, &choice] {
    choice.run_alone = [options, work, &choice] { return run_setup(work, *options, choice.key_file); };
  });
}

}  // namespace

void add_init(CLI::App& group, Choice& choice) {
  CLI::App& app = *group.add_subcommand("init",
                                        "Makes a filesystem on this host: the key, a metaserver, a dataserver for each "
                                        "disk, a gateway, and their services. Prints a token for mend join.");
  add_setup_options(app, choice, std::make_shared<SetupOptions>(), run_init);
}

void add_join(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<SetupOptions>();
  CLI::App& app = *group.add_subcommand("join",
                                        "Fetches the key and the addresses of a filesystem, so that this host can "
                                        "mount it. With disks, it also runs servers for it.");
  app.add_option("token", options->token,
                 "As mend init, mend token or mend key rotate print it; - or none: from standard input");
  add_setup_options(app, choice, options, run_join);
}

}  // namespace mendfs::mend
