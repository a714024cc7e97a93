// `mend server add`, `drain` and `replace`: dataservers come and go.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "env/future.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/server_names.h"
#include "mend/cluster/status_text.h"

namespace mendfs::mend {
namespace {

constexpr Duration kAskAgainAfter = std::chrono::seconds(1);

struct ServerChange {
  std::uint32_t slot = 0;
  std::vector<std::string> names;  // of those to drain
  Address address;
  bool is_to_stay = false;
  bool waits = false;
};

/// Prints how far it is until the dataserver has left. Adds the slot to `offline` if it has left without answering.
Task<Outcome> wait_until_empty(Servers* servers, std::uint64_t slot, std::vector<std::uint64_t>* offline) {
  std::string said;
  std::string filesystem;
  bool is_up = true;
  for (;;) {
    const auto status = rpc::printable_answer<answers::ClusterStatus>(co_await servers->ask("ring.status"));
    // A metaserver may be away for a while.
    if (status.ok()) {
      if (filesystem.empty()) filesystem = status->cluster;
      // One that has lost its directory does not list the dataserver either.
      if (filesystem.empty() || status->cluster != filesystem)
        co_return Outcome{
            kExitNotWell, "",
            fmt::format("the metaserver no longer knows this filesystem, so dataserver {} may not be empty: "
                        "keep its disk, and see mend status",
                        slot)};
      const auto found = std::ranges::find(status->slots, slot, &answers::Dataserver::slot);
      if (found == status->slots.end()) {
        const char* what = is_up ? "is empty and has left: it can be stopped" : "has left, and others have its blocks";
        if (!is_up) offline->push_back(slot);
        co_return Outcome{kExitDone, fmt::format("dataserver {} {}\n", slot, what), ""};
      }
      if (!found->leaving) co_return Outcome{kExitNotWell, "", fmt::format("dataserver {} stays after all", slot)};
      is_up = !found->is_down();
      const std::string line = describe_leaving(*status, *found);
      if (line != said) std::fputs(line.c_str(), stdout);
      // Also if nobody reads on: after exit code 0, somebody may take the disk away.
      (void)std::fflush(stdout);
      said = line;
    }
    co_await sleep_for(servers->loop(), kAskAgainAfter);
  }
}

std::string describe_kept_secrets(const std::vector<std::uint64_t>& offline) {
  return fmt::format(
      "an offline disk may still hold an automatic metadata backup with the users' secret keys. Start the dataserver "
      "once more, which deletes the backup, or erase its disk. Offline: dataserver {}",
      fmt::join(offline, ", "));
}

Task<Outcome> add_to_ring(Servers* servers, ServerChange change) {
  std::vector<rpc::Value> parameters{to_string(change.address)};
  const auto answer =
      rpc::from_answer<std::uint32_t>(co_await servers->change("ring.add_server", std::move(parameters)));
  if (!answer.ok()) co_return complain(answer.error());
  co_return Outcome{kExitDone,
                    fmt::format("{} is dataserver {}: new files use it, and some of the old ones move there\n",
                                to_string(change.address), *answer),
                    ""};
}

Task<Outcome> drain(Servers* servers, ServerChange change) {
  const auto status = rpc::printable_answer<answers::ClusterStatus>(co_await servers->ask("ring.status"));
  if (!status.ok()) co_return complain(status.error());
  const Result<std::set<std::uint64_t>> slots = find_servers(*status, change.names);
  // A number that is not there is a refusal, as it is for `replace` and `move`.
  if (slots.code() == ErrorCode::NotFound) co_return Outcome{kExitNotWell, "", slots.error().message};
  if (!slots.ok()) co_return complain(slots.error());
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(rpc::Array(slots->begin(), slots->end()));
  const auto answer =
      co_await servers->change(change.is_to_stay ? "ring.keep_server" : "ring.drain_server", std::move(parameters));
  if (!answer.ok()) co_return complain(answer.error());
  const char* what = change.is_to_stay
                         ? "stays"
                         : "is draining, and leaves the cluster when it is empty: mend status shows the progress";
  Outcome all;
  std::vector<std::uint64_t> offline;
  for (const std::uint64_t slot : *slots) {
    Outcome one{kExitDone, fmt::format("dataserver {} {}\n", slot, what), ""};
    if (change.waits) one = co_await wait_until_empty(servers, slot, &offline);
    all.output += one.output;
    if (one.exit_code != kExitDone) co_return Outcome{one.exit_code, all.output, one.complaint};
  }
  // Exit code 0 tells a script that the disks can be taken away as they are.
  if (!offline.empty()) co_return Outcome{kExitNotWell, all.output, describe_kept_secrets(offline)};
  co_return all;
}

Task<Outcome> replace(Servers* servers, ServerChange change) {
  std::vector<rpc::Value> parameters{change.slot, to_string(change.address)};
  const auto answer =
      rpc::from_answer<std::uint32_t>(co_await servers->change("ring.replace_server", std::move(parameters)));
  if (!answer.ok()) co_return complain(answer.error());
  if (change.waits) {
    // The dataserver that is replaced is normally dead, so that is no failure here.
    std::vector<std::uint64_t> offline;
    Outcome outcome = co_await wait_until_empty(servers, change.slot, &offline);
    if (!offline.empty()) outcome.output += "warning: " + describe_kept_secrets(offline) + "\n";
    co_return outcome;
  }
  co_return Outcome{
      kExitDone,
      fmt::format("{} is dataserver {}, and takes the place of dataserver {}: mend status says how far it "
                  "is\n",
                  to_string(change.address), *answer, change.slot),
      ""};
}

}  // namespace

void add_server_add(CLI::App& group, Choice& choice) {
  auto change = std::make_shared<ServerChange>();
  CLI::App& app = add_command(
      group, "add",
      "Add a dataserver that was started by hand. Start it with --join and an empty directory first. New files use it "
      "immediately. In an installed cluster, use mend join instead, which also sets up the service.",
      choice);
  cli::add_address(app, "address", change->address, "The dataserver, as HOST:PORT")->required();
  run_on_choice(app, choice, change, add_to_ring);
}

void add_server_drain(CLI::App& group, Choice& choice) {
  auto change = std::make_shared<ServerChange>();
  CLI::App& app =
      add_command(group, "drain",
                  "Move all data off a dataserver, host or rack, and remove it. Files stay in use "
                  "meanwhile. The command refuses if the other dataservers lack the space, unless files wait for "
                  "an offline dataserver after a reboot and keep their write minimum without it.",
                  choice);
  app.add_option("servers", change->names, "Server IDs, addresses, hosts or racks, as \"mend status\" shows them")
      ->required()
      ->type_name("SERVER...");
  app.add_flag("--wait", change->waits, "Show the progress, and wait until the drain has finished");
  app.add_flag("--stop", change->is_to_stay,
               "Cancel the drain. The dataserver stays, with the blocks that it still has")
      ->excludes("--wait");
  run_on_choice(app, choice, change, drain);
}

void add_server_replace(CLI::App& group, Choice& choice) {
  auto change = std::make_shared<ServerChange>();
  CLI::App& app = add_command(
      group, "replace",
      "Replace a dataserver with one that was started by hand. The old one may be dead. Start the new one with --join "
      "and an empty directory first. In an installed cluster, swap the disk and restart its service instead.",
      choice);
  app.add_option("server", change->slot, "The dataserver's ID, as in `mend server list`")->required()->type_name("ID");
  cli::add_address(app, "address", change->address, "The new dataserver, as HOST:PORT")->required();
  app.add_flag("--wait", change->waits, "Show the progress, and wait until the new dataserver has all blocks");
  run_on_choice(app, choice, change, replace);
}

}  // namespace mendfs::mend
