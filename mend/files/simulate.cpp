// `mend simulate loss`: what would be lost without some dataservers.
#include "mend/files/simulate.h"

#include <memory>
#include <utility>

#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/base/server_names.h"
#include "mend/files/loss.h"

namespace mendfs::mend {
namespace {

struct LossOptions {
  std::vector<std::string> servers;
  bool as_json = false;
};

nlohmann::ordered_json json_of(const std::vector<LossOfFiles>& losses) {
  auto json = nlohmann::ordered_json::array();
  for (const LossOfFiles& loss : losses)
    json.push_back({{"copies", loss.copies},
                    {"write_min", loss.write_min},
                    {"ranges_lost", loss.lost},
                    {"ranges_read_only", loss.read_only},
                    {"ranges_unaffected", loss.unaffected},
                    {"files_lost", loss.files_lost},
                    {"files_read_only", loss.files_read_only},
                    {"files_unaffected", loss.files_unaffected}});
  return json;
}

Task<Outcome> show_loss(Servers* servers, LossOptions options) {
  const auto answer = co_await servers->ask("ring.status");
  const auto status = rpc::printable_answer<answers::ClusterStatus>(answer);
  if (!status.ok()) co_return complain(status.error());
  const auto lost = find_servers(*status, options.servers);
  if (!lost.ok()) co_return complain(lost.error());
  const Result<std::vector<LossOfFiles>> losses = co_await ask_for_loss(servers, &*status, *lost);
  if (!losses.ok()) co_return complain(losses.error());
  co_return Outcome{kExitDone, options.as_json ? print(json_of(*losses)) : describe(*losses), ""};
}

}  // namespace

Task<Result<std::vector<LossOfFiles>>> ask_for_loss(Servers* servers, const answers::ClusterStatus* status,
                                                    std::set<std::uint64_t> lost) {
  std::vector<LossOfFiles> losses = simulate_loss(*status, lost);
  const rpc::Array slots(lost.begin(), lost.end());
  for (std::string next = "0"; !next.empty();) {
    std::vector<rpc::Value> parameters{slots, next};
    const Result<rpc::Value> answer = co_await servers->ask("ns.loss", std::move(parameters));
    MENDFS_CO_TRY(const auto page, rpc::from_answer<answers::LossPage>(answer));
    add_files(losses, page);
    next = page.next;
  }
  co_return losses;
}

void add_simulate(CLI::App& app, Choice& choice) {
  CLI::App& group = *app.add_subcommand("simulate", "Predict the effect of a failure, without changing anything.");
  group.require_subcommand(1);
  auto options = std::make_shared<LossOptions>();
  CLI::App& loss = add_command(group, "loss",
                               "Show what losing some dataservers, hosts or racks would cost. The command counts the "
                               "files that would be lost, read-only or unaffected, and changes nothing.",
                               choice);
  loss.add_option("servers", options->servers, "Server IDs, addresses, hosts or racks, as \"mend status\" shows them")
      ->required()
      ->type_name("SERVER...");
  loss.add_flag("--json", options->as_json, "Print JSON");
  run_on_choice(loss, choice, options, show_loss);
}

}  // namespace mendfs::mend
