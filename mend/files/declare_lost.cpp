// `mend declare-lost`: gives up the blocks of which no dataserver has a complete copy.
#include <fmt/format.h>

#include <memory>
#include <utility>

#include "answers/cluster_status.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"

namespace mendfs::mend {
namespace {

Task<Outcome> declare_lost(Servers* servers, bool is_sure) {
  const auto status = rpc::from_answer<answers::ClusterStatus>(co_await servers->ask("ring.status"));
  if (!status.ok()) co_return complain(status.error());
  std::vector<std::uint64_t> ranges;
  for (const answers::PlacementGroup& range : status->placement_groups())
    if (range.no_source) ranges.push_back(range.range);
  if (ranges.empty())
    co_return Outcome{kExitNotWell, "",
                      "nothing can be given up: each block has a complete replica, or one that is offline or still "
                      "looking for its blocks (mend status)"};
  if (!is_sure)
    co_return Outcome{
        kExitNotWell,
        fmt::format("no dataserver has a complete copy of the placement groups {}\n", fmt::join(ranges, ", ")),
        "nothing was done. mend damaged lists the files. If the dataservers run in the right directories and their old "
        "disks are gone, add --yes: it cannot be undone. What a dataserver has from before it went offline is kept, so "
        "such files may show older bytes"};
  Outcome outcome;
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    std::vector<rpc::Value> parameters{ranges[i]};
    const auto answer = co_await servers->change("ring.declare_lost", std::move(parameters));
    if (!answer.ok()) co_return Outcome{exit_code_of(answer.error()), outcome.output, answer.error().message};
    outcome.output += fmt::format("placement group {} is given up\n", ranges[i]);
  }
  outcome.output += "writes go on; mend damaged lists the files to restore or delete\n";
  co_return outcome;
}

}  // namespace

void add_declare_lost(CLI::App& group, Choice& choice) {
  auto is_sure = std::make_shared<bool>(false);
  CLI::App& app =
      add_command(group, "declare-lost",
                  "Give up on blocks whose copies are all lost. Use this last resort when no dataserver has a complete "
                  "copy and none will come back. Writes then continue, and reads of these blocks fail until they are "
                  "overwritten. Without --yes, the command only shows what would be given up.",
                  choice);
  app.add_flag("--yes", *is_sure, "Really declare the blocks lost");
  run_on_choice(app, choice, is_sure, declare_lost);
}

}  // namespace mendfs::mend
