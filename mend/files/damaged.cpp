// `mend damaged`: the files that cannot be read.
#include <fmt/core.h>

#include <cstdio>
#include <memory>
#include <utility>

#include "mend/base/answer.h"
#include "mend/base/commands.h"

namespace mendfs::mend {
namespace {

const char* explain_harm(const std::string& reason) {
  if (reason == "away") return "no dataserver that answers has all of its blocks";
  return reason == "lost" ? "blocks of it are lost" : "a block of it has no good copy";
}

/// Prints each page as it comes: there may be millions.
Task<Outcome> list_damaged(Servers* servers, bool as_json) {
  std::uint64_t count = 0;
  std::string next;
  do {
    std::vector<rpc::Value> parameters;
    if (!next.empty()) parameters.emplace_back(next);
    const Result<rpc::Struct> page = members_of(co_await servers->change("ns.damaged", std::move(parameters)));
    if (!page.ok()) co_return complain({page.code(), "the list is not complete: " + page.error().message});
    for (const rpc::Struct& file : structs(*page, "files")) {
      const std::string line = as_json
                                   ? print_line(to_json(file))
                                   : fmt::format("{}: {}\n", text(file, "path"), explain_harm(text(file, "reason")));
      std::fputs(line.c_str(), stdout);
      ++count;
    }
    if (std::fflush(stdout) != 0) co_return Outcome{kExitNotWell, "", ""};  // nobody reads on
    next = text(*page, "next");
  } while (!next.empty());
  if (count == 0) co_return Outcome{};
  co_return Outcome{kExitNotWell, "",
                    count_of(count, "file", "files") +
                        " cannot be read: bring back the dataservers that are away (mend status), or restore from a "
                        "backup"};
}

}  // namespace

void add_damaged(CLI::App& group, Choice& choice) {
  auto as_json = std::make_shared<bool>(false);
  CLI::App& app =
      add_command(group, "damaged",
                  "Lists the files that cannot be read. Damaged blocks are known once a read or a scrub has "
                  "found them. Exit code 1: there are some.",
                  choice);
  app.add_flag("--json", *as_json, "Print a line of JSON for each");
  app.callback(
      [as_json, &choice] { choice.run = [as_json](Servers& servers) { return list_damaged(&servers, *as_json); }; });
}

}  // namespace mendfs::mend
