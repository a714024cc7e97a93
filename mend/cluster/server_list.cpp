#include <fmt/core.h>

#include <memory>
#include <utility>

#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/server_names.h"
#include "mend/cluster/status_text.h"

namespace mendfs::mend {
namespace {

Task<Outcome> list_servers(Servers* servers, bool as_json) {
  auto answer = co_await servers->ask("ring.status");
  const auto status = rpc::from_answer<answers::ClusterStatus>(answer);
  if (!status.ok()) co_return complain(status.error());
  if (as_json) co_return Outcome{kExitDone, print(json_of_answer(status->slots)), ""};
  Outcome outcome;
  for (const answers::Dataserver& slot : for_terminal(status->slots))
    outcome.output += fmt::format("{} {} {}{}\n", slot.slot, slot.address, state_of(slot),
                                  host_suffix(slot.host, status->host_count));
  co_return outcome;
}

}  // namespace

void add_server_list(CLI::App& group, Choice& choice) {
  auto as_json = std::make_shared<bool>(false);
  CLI::App& app = add_command(group, "list", "List the dataservers with ID, address, state and host.", choice);
  app.add_flag("--json", *as_json, "Print JSON");
  run_on_choice(app, choice, as_json, list_servers);
}

}  // namespace mendfs::mend
