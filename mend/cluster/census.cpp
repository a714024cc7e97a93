// `mend census`: the dataservers forget deleted files, and data that no file has goes to the trash.
#include "answers/census.h"

#include <fmt/core.h>

#include <chrono>
#include <memory>
#include <utility>

#include "env/future.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/event_text.h"
#include "mend/files/folder_text.h"

namespace mendfs::mend {
namespace {

constexpr auto kCensusLookEvery = std::chrono::milliseconds(200);

struct CensusOptions {
  bool only_status = false;
  bool wait = false;
  bool is_forced = false;
  bool as_json = false;
};

std::string describe_census(const answers::CensusStatus& status) {
  std::string lines;
  if (status.running) {
    const std::string& reason = status.waits_for;
    lines += reason.empty() ? "Garbage collection is running.\n"
                            : fmt::format("Garbage collection is waiting: {}.\n", reason);
  }
  if (status.count == 0)
    lines += "No garbage collection has finished yet.\n";
  else
    lines += fmt::format(
        "The last garbage collection finished at {}. It counted {}, and the dataservers drop their records of {}.\n",
        moment_text(status.ended_ns), count_of(status.inodes, "inode", "inodes"),
        count_of(status.dead, "deleted one", "deleted ones"));
  if (const std::uint64_t files = status.orphan_files; files > 0)
    lines += fmt::format("It {}\n", orphans_text(files, status.orphan_bytes, status.orphans_held));
  if (const std::uint64_t deleted = status.deleted_since; deleted > 0)
    lines += fmt::format("Deleted, and not collected yet: about {}.\n", count_of(deleted, "inode", "inodes"));
  if (status.paused_until_ns != 0)
    lines += fmt::format("The metadata was restored, so garbage collection does not start automatically before {}.\n",
                         moment_text(status.paused_until_ns));
  return lines;
}

Task<Outcome> take_census(Servers* servers, CensusOptions options) {
  const std::string method = options.only_status ? "census.status" : "census.start";
  std::vector<rpc::Value> parameters;
  if (!options.only_status) parameters.emplace_back(options.is_forced);
  const auto begun = rpc::printable_answer<answers::CensusStatus>(co_await servers->ask(method, std::move(parameters)));
  Result<answers::CensusStatus> status = begun;
  while (options.wait && status.ok() && status->running) {
    co_await sleep_for(servers->loop(), kCensusLookEvery);
    status = rpc::printable_answer<answers::CensusStatus>(co_await servers->ask("census.status"));
  }
  if (!status.ok()) co_return complain(status.error());
  Outcome outcome;
  outcome.output = options.as_json ? print(json_of_answer(*status)) : describe_census(*status);
  std::string trouble = status->trouble;
  const bool is_cut_short = options.wait && begun->running && status->count == begun->count;
  if (trouble.empty() && is_cut_short) trouble = "the metaserver was restarted, or another one leads";
  if (trouble.empty()) co_return outcome;
  outcome.exit_code = kExitNotWell;
  outcome.complaint = fmt::format("garbage collection did not finish: {}. Try again when all is well", trouble);
  co_return outcome;
}

}  // namespace

void add_census(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<CensusOptions>();
  CLI::App& app = add_command(group, "census",
                              "Run garbage collection now. The dataservers drop their records of deleted files, and "
                              "data that belongs to no file is moved to lost+found in the trash. Garbage collection "
                              "also runs automatically: after many deletions, after a restart, and daily.",
                              choice);
  CLI::Option* status = app.add_flag("--status", options->only_status, "Only show the result of the last run");
  app.add_flag("--wait", options->wait, "Wait until it has finished");
  app.add_flag("--force", options->is_forced, "Run even during the undo window of a metadata restore")
      ->excludes(status);
  app.add_flag("--json", options->as_json, "Print JSON");
  run_on_choice(app, choice, options, take_census);
}

}  // namespace mendfs::mend
