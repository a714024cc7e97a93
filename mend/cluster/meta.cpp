#include <fmt/core.h>

#include <memory>
#include <utility>

#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/meta_recover.h"
#include "mend/cluster/meta_text.h"

namespace mendfs::mend {
namespace {

Task<Outcome> show_group(Servers* servers, bool as_json) {
  auto answer = co_await servers->ask("meta.status");
  const auto status = rpc::printable_answer<answers::GroupStatus>(answer);
  if (!status.ok()) co_return complain(status.error());
  const std::string trouble = trouble_in_group(*status);
  co_return Outcome{trouble.empty() ? kExitDone : kExitNotWell,
                    as_json ? print(to_json(*answer)) : describe_group(*status), trouble};
}

struct Change {
  const char* method = "";
  const char* done = "";
  Address address;
};

Task<Outcome> change_group(Servers* servers, Change change) {
  std::vector<rpc::Value> parameters{to_string(change.address)};
  const auto answer = co_await servers->change(change.method, std::move(parameters));
  if (!answer.ok()) co_return complain(answer.error());
  co_return Outcome{kExitDone, fmt::format("{} {}\n", to_string(change.address), change.done), ""};
}

void add_change(CLI::App& group, Choice& choice, const std::string& name, const std::string& description,
                const Change& what) {
  auto change = std::make_shared<Change>(what);
  CLI::App& app = add_command(group, name, description, choice);
  cli::add_address(app, "address", change->address, "The metaserver, as HOST:PORT")->required();
  run_on_choice(app, choice, change, change_group);
}

}  // namespace

void add_meta(CLI::App& app, Choice& choice) {
  CLI::App& group = *app.add_subcommand("meta", "Show or change the metaserver group.");
  group.require_subcommand(1);
  auto as_json = std::make_shared<bool>(false);
  CLI::App& status = add_command(
      group, "status", "Show the leader and the state of each metaserver. If there is no leader, the command says why.",
      choice);
  status.add_flag("--json", *as_json, "Print JSON");
  run_on_choice(status, choice, as_json, show_group);
  add_change(group, choice, "add",
             "Add a metaserver to the group. Start it with --join and an empty directory first. In an installed "
             "cluster, mend join does both.",
             {.method = "meta.add", .done = "is a member, and votes once it has caught up", .address = {}});
  add_change(group, choice, "remove", "Remove a metaserver from the group.",
             {.method = "meta.remove", .done = "is no member any more", .address = {}});
  add_change(group, choice, "transfer", "Make another metaserver the leader.",
             {.method = "meta.transfer", .done = "leads", .address = {}});
  add_meta_recover(group, choice);
}

}  // namespace mendfs::mend
