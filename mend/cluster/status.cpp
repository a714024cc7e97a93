
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "answers/status_report.h"
#include "base/release.h"
#include "cli/known_metaservers.h"
#include "env/addresses.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/meta_text.h"
#include "mend/cluster/status_text.h"

namespace mendfs::mend {
namespace {

/// For a new count of the files that cannot be read.
constexpr int kCountWaitSeconds = 5;

/// So a host that has joined learns of later metaservers without a mount.
void remember_group(const answers::GroupStatus& group) {
  std::vector<Address> members;
  for (const answers::GroupMember& member : group.members)
    if (Result<Address> address = parse_address(member.address); address.ok()) members.push_back(std::move(*address));
  cli::remember_metaservers(members);
}

Task<Result<answers::StatusReport>> ask_status(Servers* servers) {
  answers::StatusCalls calls;
  calls.ask_leader = std::bind_front(&Servers::ask, servers);
  calls.ask_dataserver = std::bind_front(&Servers::glance_at, servers);
  MENDFS_CO_TRY(answers::StatusReport status,
                co_await answers::gather_status(servers->loop(), std::move(calls), kCountWaitSeconds));
  remember_group(status.group.value_or(answers::GroupStatus()));
  // Otherwise the verdict is reason enough to restart no host.
  if (status.is_well()) {
    auto upgrade = rpc::from_answer<answers::UpgradeStatus>(co_await servers->ask("upgrade.status"));
    if (upgrade.ok()) status.upgrade = std::move(*upgrade);
  }
  co_return status;
}

Task<bool> is_conversion_awaited(Servers* servers, std::string leader) {
  Result<Address> address = parse_address(leader);
  if (!address.ok()) co_return false;
  const Result<rpc::Value> answer = co_await servers->glance_at(std::move(*address), "meta.members");
  const auto group = rpc::from_answer<answers::GroupMembers>(answer);
  co_return group.ok() && !group->cluster.empty() && group->level < kPromisedLevel;
}

/// Any metaserver knows who of them is missing, also if none leads.
Task<Outcome> show_why_down(Servers* servers, Error error, bool as_json) {
  const auto group = co_await servers->ask("meta.status");
  const auto members = rpc::printable_answer<answers::GroupStatus>(group);
  std::string page = members.ok() ? "No metaserver serves\n" : "No metaserver answers\n";
  if (members.ok()) {
    // To the leader, a member that runs the earlier version looks as if it were down and had to be started.
    const bool awaits_conversion = co_await is_conversion_awaited(servers, members->leader);
    page += awaits_conversion ? "The filesystem waits for its conversion. `mend upgrade status` lists all servers.\n"
                              : describe_followers(*members);
  }
  Outcome outcome{kExitNoAnswer, page, error.message};
  if (!as_json) co_return outcome;
  nlohmann::ordered_json json{{"state", "down"}, {"error", error.message}};
  if (members.ok()) json["group"] = to_json(*group);
  outcome.output = print(json);
  co_return outcome;
}

Task<Outcome> show_status(Servers* servers, bool as_json) {
  auto status = co_await ask_status(servers);
  if (status.code() == ErrorCode::NotSupported || status.code() == ErrorCode::NotPermitted ||
      status.reason() == Reason::NoKey) {
    const char* page = status.code() == ErrorCode::NotSupported ? "The metaserver is of an older version\n"
                                                                : "This user cannot ask the leading metaserver\n";
    const nlohmann::ordered_json json{{"state", "unknown"}, {"error", status.error().message}};
    co_return Outcome{kExitNoAnswer, as_json ? print(json) : page, status.error().message};
  }
  if (!status.ok()) co_return co_await show_why_down(servers, status.error(), as_json);
  const answers::StatusReport shown = for_terminal(*status);
  const std::string trouble = trouble_in(shown);
  const int exit_code = trouble.empty() ? kExitDone : kExitNotWell;
  // It may have answered under a former name of its host.
  const Result<Address> own = parse_address(shown.group ? shown.group->leader : std::string());
  const std::string leader = own.ok() && !is_loopback(own->host) ? to_string(*own) : servers->metaserver();
  if (!as_json) co_return Outcome{exit_code, describe(leader, shown), trouble};
  co_return Outcome{exit_code, print(answers::json_of_report(*status, rpc::LargeIntegers::AsText)), trouble};
}

}  // namespace

void add_status(CLI::App& group, Choice& choice) {
  auto as_json = std::make_shared<bool>(false);
  CLI::App& app = add_command(group, "status",
                              "Show the cluster's health status, and what to do. The first line says whether all is "
                              "well. Warnings and advice follow, then the metaservers, the dataservers of each host "
                              "with their disks and rebuild progress, waiting writes, and the mounts.",
                              choice);
  app.add_flag("--json", *as_json, "Print JSON");
  app.footer(
      "Exit code: 0 all is well; 1 something needs attention, such as an unreadable file, a full disk, missing copies "
      "or a server that is down; 2 no metaserver answers, or it runs an older version.");
  run_on_choice(app, choice, as_json, show_status);
}

}  // namespace mendfs::mend
