// `mend host add` and `remove`: all servers of a host come or go.
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "mend/base/commands.h"
#include "mend/host/arrival.h"
#include "mend/host/cluster_work.h"
#include "mend/host/this_host.h"

namespace mendfs::mend {
namespace {

struct HostRemoval {
  std::string name;
  bool is_dry_run = false;
};

Task<Outcome> add_host(Servers* servers) {
  Result<std::vector<HostDisk>> disks = read_disks();
  if (!disks.ok()) co_return complain(disks.error());
  if (disks->empty())
    co_return Outcome{kExitNotWell, "", "this host has no disks yet: name them to mend init, or to mend join TOKEN"};
  const Result<ClusterView> view = co_await add_this_host(servers, *disks);
  if (!view.ok()) co_return complain(view.error());
  if (!view->is_served()) co_return Outcome{kExitNoAnswer, describe_wait(*view, *disks), view->why_not_served};
  co_return Outcome{kExitDone, describe_protection(*view), ""};
}

Task<Result<std::string>> take_host_out(Servers* servers, HostRemoval removal) {
  // Without steps it only looks, and waits for an election: the host may just have died.
  StepPlanner no_steps = [](const ClusterView&) { return Result<std::vector<Step>>(std::vector<Step>()); };
  MENDFS_CO_TRY(const ClusterView before, co_await carry_out(servers, std::move(no_steps)));
  MENDFS_CO_TRY(const LeavingHost host, find_host(before, removal.name));
  if (removal.is_dry_run) {
    MENDFS_CO_TRY(const std::vector<Step> steps, steps_to_remove(before, host));
    co_return describe_steps(steps) + "Nothing was changed.\n";
  }
  StepPlanner plan = [&host](const ClusterView& now) { return steps_to_remove(now, host); };
  MENDFS_CO_TRY(ClusterView after, co_await carry_out(servers, std::move(plan)));
  after = co_await confirm_silence(servers, std::move(after));
  cli::remember_metaservers(after.metaservers());
  std::string units = "mendfs-gateway mendfs-metaserver";
  std::string warning;
  for (const ClusterView::Dataserver& server : before.dataservers) {
    if (!host.has(server.address)) continue;
    units += " " + dataserver_unit(server.address.port);
    if (!server.answers)
      warning =
          "warning: disks that were offline may still hold an automatic metadata backup with the users' secret keys. "
          "Erase them before they leave your control\n";
  }
  co_return fmt::format(
      "{} has left, and can be switched off. If it stays on, type there: systemctl disable --now {}\n"
      "It has the key until you replace that: mend key rotate\n{}{}",
      host.name, units, warning, describe_protection(after));
}

Task<Outcome> remove_host(Servers* servers, HostRemoval removal) {
  const Result<std::string> lines = co_await take_host_out(servers, std::move(removal));
  if (!lines.ok()) co_return complain(lines.error());
  co_return Outcome{kExitDone, *lines, ""};
}

}  // namespace

void add_host_commands(CLI::App& app, Choice& choice) {
  CLI::App& group = *app.add_subcommand("host", "Add or remove a host with all its disks.");
  group.require_subcommand(1);
  add_command(group, "add",
              "Add this host's running servers to the cluster. This is needed only without systemd: start the servers "
              "that mend init or mend join has listed, and then run this command.",
              choice)
      .callback([&choice] { choice.run = [](Servers& servers) { return add_host(&servers); }; });

  auto removal = std::make_shared<HostRemoval>();
  CLI::App& remove = add_command(
      group, "remove",
      "Remove a host from the cluster. Its data is copied to the other hosts, and its metaserver moves to a host that "
      "has none. The command returns when the host can be switched off. It also works for a host that is already dead.",
      choice);
  remove.add_option("host", removal->name, "The name of the host, as \"mend status\" shows it")->required();
  remove.add_flag("--dry-run", removal->is_dry_run, "Only print what would be done");
  run_on_choice(remove, choice, removal, remove_host);
}

}  // namespace mendfs::mend
