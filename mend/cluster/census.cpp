// `mend census`: the dataservers forget deleted files, and data that no file has goes to the trash.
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

struct CensusWish {
  bool only_status = false;
  bool wait = false;
  bool is_forced = false;
  bool as_json = false;
};

std::string describe_census(const rpc::Struct& status) {
  const auto moment = [&](const char* name) { return moment_text(static_cast<std::int64_t>(number(status, name))); };
  std::string lines;
  if (flag(status, "running")) {
    const std::string reason = text(status, "waits_for");
    lines += reason.empty() ? "A census is running.\n" : fmt::format("A census is waiting: {}.\n", reason);
  }
  if (number(status, "count") == 0)
    lines += "No census has ended yet.\n";
  else
    lines += fmt::format("The last census ended at {}. It counted {}, and the dataservers forget {}.\n",
                         moment("ended_ns"), count_of(number(status, "inodes"), "inode", "inodes"),
                         count_of(number(status, "dead"), "deleted one", "deleted ones"));
  if (const std::uint64_t files = number(status, "orphan_files"); files > 0)
    lines += fmt::format("It {}\n", orphans_text(files, number(status, "orphan_bytes"), flag(status, "orphans_held")));
  if (const std::uint64_t deleted = number(status, "deleted_since"); deleted > 0)
    lines += fmt::format("Deleted, and not forgotten yet: about {}.\n", count_of(deleted, "inode", "inodes"));
  if (number(status, "paused_until_ns") != 0)
    lines += fmt::format("The metadata was restored, so none begins by itself before {}.\n", moment("paused_until_ns"));
  return lines;
}

Task<Outcome> take_census(Servers* servers, CensusWish wish) {
  const std::string method = wish.only_status ? "census.status" : "census.start";
  std::vector<rpc::Value> parameters;
  if (!wish.only_status) parameters.emplace_back(wish.is_forced);
  const Result<rpc::Struct> begun = members_of(co_await servers->ask(method, std::move(parameters)));
  Result<rpc::Struct> status = begun;
  while (wish.wait && status.ok() && flag(*status, "running")) {
    co_await sleep_for(servers->loop(), kCensusLookEvery);
    status = members_of(co_await servers->ask("census.status"));
  }
  if (!status.ok()) co_return complain(status.error());
  Outcome outcome;
  outcome.output = wish.as_json ? print(to_json(*status)) : describe_census(*status);
  std::string trouble = text(*status, "trouble");
  const bool is_cut_short = wish.wait && flag(*begun, "running") && number(*status, "count") == number(*begun, "count");
  if (trouble.empty() && is_cut_short) trouble = "the metaserver was restarted, or another one leads";
  if (trouble.empty()) co_return outcome;
  outcome.exit_code = kExitNotWell;
  outcome.complaint = fmt::format("the census has not come to its end: {}. Try again when all is well", trouble);
  co_return outcome;
}

}  // namespace

void add_census(CLI::App& group, Choice& choice) {
  auto wish = std::make_shared<CensusWish>();
  CLI::App& app = add_command(group, "census",
                              "Has the dataservers forget deleted files, now, and puts data that no file has into the "
                              "trash. That also happens by itself: after many deletions, after a restart, and daily.",
                              choice);
  CLI::Option* status = app.add_flag("--status", wish->only_status, "Start nothing: show the last one");
  app.add_flag("--wait", wish->wait, "Return when it has ended");
  app.add_flag("--force", wish->is_forced, "Also before a restore is accepted")->excludes(status);
  app.add_flag("--json", wish->as_json, "Print JSON");
  app.callback([wish, &choice] { choice.run = [wish](Servers& servers) { return take_census(&servers, *wish); }; });
}

}  // namespace mendfs::mend
