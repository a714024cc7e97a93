// `mend upgrade`: who runs which version, and the step after which there is no way back.
#include "mend/cluster/upgrade.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/release.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/keepers.h"
#include "mend/files/simulate.h"

namespace mendfs::mend {
namespace {

struct UpgradeOptions {
  bool is_forced = false;
  bool is_without_missing = false;
  bool is_sure = false;
  bool as_json = false;
  std::vector<std::string> mountpoints;
};

constexpr const char* kRenewClients =
    "type `mend upgrade mounts`, and restart gateways, where they run the old version";

bool are_only_clients_old(const answers::UpgradeStatus& upgrade) {
  const std::uint64_t next = upgrade.next_level;
  const auto is_old_server = [next](const answers::Program& program) {
    return program.kind.ends_with("server") && program.newest_level < next;
  };
  return next > upgrade.level && !upgrade.may_finish && std::ranges::none_of(upgrade.programs, is_old_server);
}

std::string describe_program(const answers::Program& program) {
  const std::uint64_t oldest = program.oldest_level;
  const std::uint64_t newest = program.newest_level;
  std::string levels = oldest == newest ? fmt::format("format version {}", newest)
                                        : fmt::format("format versions {}-{}", oldest, newest);
  std::string version = program.version;
  if (newest == 0) {
    version = program.answers ? "earlier" : "unknown";
    levels.clear();
  }
  return fmt::format("{:<11} {:<14} {:<21} {}{}\n", program.kind, version, levels, program.name,
                     program.answers ? "" : ", does not answer");
}

std::string describe_conversion(const answers::UpgradeStatus& upgrade) {
  std::string lines =
      fmt::format("The filesystem has format version {}, and serves nothing until it is converted.", upgrade.level);
  if (upgrade.may_finish) return lines + "\nThe conversion begins now.\n";
  // The log of level 16 has been replayed into records that its own release cannot read.
  if (upgrade.level > kFirstLevel) lines += " The earlier version can still be started.";
  return lines + fmt::format("\nAt present, {}.\n", upgrade.why_not_finish);
}

std::string describe_rolling_upgrade(const answers::UpgradeStatus& upgrade) {
  const std::uint64_t level = upgrade.level;
  const std::uint64_t next = upgrade.next_level;
  std::string lines = fmt::format("The filesystem has format version {}. ", level);
  if (next > level)
    lines +=
        fmt::format("An upgrade to format version {} is under way, and each host can still be downgraded.\n", next);
  else
    lines += upgrade.is_under_way ? "Not all run the same version.\n" : "No upgrade is under way.\n";
  if (!upgrade.may_restart)
    lines += fmt::format("Restart no host now: {}.\n", upgrade.why_wait);
  else if (upgrade.calls_wait_for_a_restart)
    lines += "The next host may be restarted. Calls may wait until it is back.\n";
  else
    lines += "The next host may be restarted.\n";
  if (are_only_clients_old(upgrade)) lines += fmt::format("Now {}.\n", kRenewClients);
  if (upgrade.may_finish) lines += "All run the new version. `mend upgrade finish` completes the upgrade.\n";
  return lines;
}

std::string describe_upgrade(const answers::UpgradeStatus& upgrade) {
  std::string lines = upgrade.level < kPromisedLevel ? describe_conversion(upgrade) : describe_rolling_upgrade(upgrade);
  lines += "\n";
  for (const answers::Program& program : upgrade.programs) lines += describe_program(program);
  return lines;
}

Task<Outcome> show_upgrade(Servers* servers, UpgradeOptions options) {
  const auto upgrade = rpc::from_answer<answers::UpgradeStatus>(co_await servers->ask("upgrade.status"));
  Outcome outcome;
  if (!upgrade.ok()) {
    outcome = complain(upgrade.error());
    if (options.as_json) outcome.output = print({{"may_restart", false}, {"error", outcome.complaint}});
    co_return outcome;
  }
  outcome.output = options.as_json ? print(json_of_answer(*upgrade)) : describe_upgrade(for_terminal(*upgrade));
  if (upgrade->may_restart) co_return outcome;
  outcome.exit_code = kExitNotWell;
  outcome.complaint = "restart no host now: " + for_terminal(upgrade->why_wait);
  co_return outcome;
}

Result<std::vector<HostMount>> mounts_named(const std::vector<std::string>& paths) {
  std::vector<HostMount> all = mounts_of_this_host();
  if (paths.empty()) return all;
  std::vector<HostMount> named;
  for (const std::string& path : paths) {
    std::error_code missing;
    const std::string mountpoint = std::filesystem::canonical(path, missing).string();
    const auto mount = std::ranges::find(all.rbegin(), all.rend(), mountpoint, &HostMount::mountpoint);
    if (mount == all.rend()) return Error{ErrorCode::InvalidArgument, for_terminal(path) + " is no mount of mendfs"};
    named.push_back(*mount);
  }
  return named;
}

Outcome upgrade_mounts(const UpgradeOptions& options) {
  const Result<std::vector<HostMount>> mounts = mounts_named(options.mountpoints);
  if (!mounts.ok()) return complain(mounts.error());
  Outcome outcome;
  if (mounts->empty() && !options.as_json) outcome.output = "This host has no mount.\n";
  std::set<std::string> devices;
  for (const HostMount& mount : *mounts) {
    if (!devices.insert(mount.device).second) continue;
    const Result<std::string> version = upgrade_mount(mount);
    const std::string& text = version.ok() ? *version : version.error().message;
    outcome.output += options.as_json
                          ? print_line({{"mountpoint", mount.mountpoint}, {version.ok() ? "version" : "error", text}})
                          : fmt::format("{} {} {}\n", for_terminal(mount.mountpoint),
                                        version.ok() ? "now runs" : "was not upgraded:", for_terminal(text));
    if (version.ok()) continue;
    outcome.exit_code = kExitNotWell;
    outcome.complaint = "not all mounts were upgraded";
  }
  return outcome;
}

std::string describe_finish(const answers::FinishedUpgrade& done) {
  const std::uint64_t level = done.level;
  std::string lines =
      level > done.level_before
          ? fmt::format("The filesystem has format version {} now. Older versions are refused from now on.\n", level)
          : fmt::format(
                "There is nothing to finish: the filesystem has format version {}, and no program knows a newer one.\n",
                level);
  for (const std::string& client : done.shut_out) lines += fmt::format("shut out: {}\n", client);
  return lines;
}

struct MissingServers {
  rpc::Array addresses;
  std::string consequence;  // lines for the administrator
};

/// Finds the servers that the conversion waits for in vain, and what `mend simulate loss` says about them.
Task<Result<MissingServers>> find_missing_servers(Servers* servers) {
  const Result<rpc::Value> of_upgrade = co_await servers->ask("upgrade.status");
  MENDFS_CO_TRY(const auto upgrade, rpc::from_answer<answers::UpgradeStatus>(of_upgrade));
  if (upgrade.level >= kPromisedLevel)
    co_return Error{ErrorCode::Refused,
                    "--without-missing is only for the conversion from a version before 2.0.0, and this filesystem "
                    "needs none. To take a server out for good, use mend server drain or mend meta remove"};
  const Result<rpc::Value> of_ring = co_await servers->ask("ring.status");
  MENDFS_CO_TRY(const auto status, rpc::from_answer<answers::ClusterStatus>(of_ring));
  MissingServers missing;
  std::set<std::uint64_t> lost;
  for (const answers::Program& program : upgrade.programs) {
    if (program.answers) continue;
    missing.addresses.emplace_back(program.name);
    missing.consequence += fmt::format("The {} at {} does not answer.\n", program.kind, for_terminal(program.name));
    for (const answers::Dataserver& server : status.slots)
      if (server.address == program.name) lost.insert(server.slot);
  }
  if (lost.empty()) co_return missing;
  MENDFS_CO_TRY(const std::vector<LossOfFiles> losses, co_await ask_for_loss(servers, &status, lost));
  missing.consequence += "If these dataservers never return:\n" + describe(losses) +
                         "A replica whose host has rebooted serves no reads until the missing dataservers return,\n"
                         "or until you drain them with mend server drain.\n";
  co_return missing;
}

/// The metaserver answers after 20 s at the latest. It is asked again until all old clients are fenced.
Task<Result<answers::FinishedUpgrade>> finish_and_wait(Servers* servers, bool is_forced, rpc::Array without) {
  std::vector<rpc::Value> parameters(1, rpc::Value(is_forced));
  if (!without.empty()) parameters.emplace_back(std::move(without));
  MENDFS_CO_TRY(auto done,
                rpc::from_answer<answers::FinishedUpgrade>(co_await servers->change("upgrade.finish", parameters)));
  while (!done.is_fenced) {
    const auto again =
        rpc::from_answer<answers::FinishedUpgrade>(co_await servers->change("upgrade.finish", parameters));
    if (!again.ok())
      co_return Error(
          ErrorCode::Refused,
          fmt::format(
              "the filesystem has format version {}, but old mounts may not be shut out yet ({}): type this again",
              done.level, again.error().message));
    if (!again->is_fenced) continue;
    std::swap(done.shut_out, done.not_fenced);
    done.is_fenced = true;
  }
  co_return done;
}

Outcome refusal_to_finish(const Error& error, bool as_json) {
  Outcome outcome = complain(error);
  if (error.code == ErrorCode::OutcomeUnknown) outcome.complaint += "; it may be done: see mend upgrade status";
  if (as_json) outcome.output = print({{"error", outcome.complaint}});
  return outcome;
}

Task<Outcome> finish_upgrade(Servers* servers, UpgradeOptions options) {
  Result<MissingServers> missing = MissingServers();
  if (options.is_without_missing) missing = co_await find_missing_servers(servers);
  if (!missing.ok()) co_return refusal_to_finish(missing.error(), options.as_json);
  if (!missing->addresses.empty() && !options.is_sure) {
    const char* const complaint = "nothing was changed: --yes converts the filesystem without these servers";
    const nlohmann::ordered_json json{{"error", complaint}, {"consequence", missing->consequence}};
    co_return Outcome{kExitNotWell, options.as_json ? print(json) : missing->consequence, complaint};
  }
  const Result<answers::FinishedUpgrade> done =
      co_await finish_and_wait(servers, options.is_forced, missing->addresses);
  if (!done.ok()) co_return refusal_to_finish(done.error(), options.as_json);
  Outcome outcome;
  outcome.output =
      options.as_json ? print(json_of_answer(*done)) : missing->consequence + describe_finish(for_terminal(*done));
  co_return outcome;
}

}  // namespace

std::string describe_upgrade_briefly(const answers::UpgradeStatus& upgrade) {
  if (!upgrade.is_under_way) return "";
  std::string next = "the next host may be restarted";
  if (upgrade.calls_wait_for_a_restart) next += ", and calls may wait until it is back";
  if (are_only_clients_old(upgrade)) next = kRenewClients;
  if (upgrade.may_finish) next = "all run the new version: mend upgrade finish";
  if (!upgrade.may_restart) next = "restart no host now: " + upgrade.why_wait;
  return fmt::format("upgrade      under way; {}\n", next);
}

void add_upgrade(CLI::App& app, Choice& choice) {
  auto options = std::make_shared<UpgradeOptions>();
  CLI::App& group = *app.add_subcommand(
      "upgrade",
      "Upgrade mendfs to a new version. From 2.0.0 on, you upgrade host by host while the files stay in use. An "
      "upgrade from an earlier version takes one planned stop: unmount everywhere, stop all gateways and servers, and "
      "start them with the new version. They convert the filesystem by themselves once all servers run it.");
  group.require_subcommand(1);
  CLI::App& status = add_command(
      group, "status",
      "Show the versions in use, and whether the next host may restart. During the planned stop of an upgrade from "
      "before 2.0.0, the command shows what the conversion waits for.",
      choice);
  status.add_flag("--json", options->as_json, "Print JSON");
  status.footer("Exit code: 0 the next host may be restarted; 1 not yet; 2 no metaserver answers.");
  run_on_choice(status, choice, options, show_upgrade);
  CLI::App& mounts = *group.add_subcommand(
      "mounts",
      "Switch this machine's mounts to the installed version. Programs keep their open files and locks. "
      "A mount of a version before 2.0.0 cannot be switched: unmount it, and mount it again.");
  mounts.add_option("mountpoint", options->mountpoints, "The mounts to switch (default: all)");
  mounts.add_flag("--json", options->as_json, "Print one line of JSON per mount");
  mounts.footer("Exit code: 0 all mounts run the installed version; 1 some still run their previous version.");
  mounts.callback([options, &choice] { choice.run_alone = [options] { return upgrade_mounts(*options); }; });

  CLI::App& finish = add_command(
      group, "finish",
      "Switch the cluster to the new format version. A downgrade is impossible afterwards. While servers "
      "or mounts still run the old version, the command refuses and lists them. The conversion from a version "
      "before 2.0.0 needs this command only to give up unsent writes or missing servers.",
      choice);
  finish.add_flag("--force", options->is_forced,
                  "Lock out mounts and gateways that run the old version. Their unsent writes are lost. Servers must "
                  "still be upgraded first");
  CLI::Option* const without_missing =
      finish.add_flag("--without-missing", options->is_without_missing,
                      "Convert a filesystem from before 2.0.0 without the servers that do not answer. The command "
                      "shows what their loss would cost, and needs --yes. Their directories are converted if they "
                      "return");
  finish.add_flag("--yes", options->is_sure, "Confirm --without-missing")->needs(without_missing);
  finish.add_flag("--json", options->as_json, "Print JSON");
  run_on_choice(finish, choice, options, finish_upgrade);
}

}  // namespace mendfs::mend
