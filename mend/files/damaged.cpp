// `mend damaged`: the files that cannot be read.
#include <fmt/core.h>

#include <cstdio>
#include <memory>
#include <utility>

#include "answers/loss.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"

namespace mendfs::mend {
namespace {

struct DamagedOptions {
  bool in_trash = false;
  bool as_json = false;
};

const char* explain_harm(const std::string& reason) {
  if (reason == "away") return "no dataserver that answers has all of its blocks";
  return reason == "lost" ? "blocks of it are lost" : "a block of it has no good copy";
}

/// Prints each page as it comes: there may be millions.
Task<Outcome> list_damaged(Servers* servers, DamagedOptions options) {
  const char* method = options.in_trash ? "ns.damaged_trash" : "ns.damaged";
  std::uint64_t count = 0;
  std::string next;
  do {
    std::vector<rpc::Value> parameters;
    if (!next.empty()) parameters.emplace_back(next);
    const auto page = rpc::from_answer<answers::DamagedPage>(co_await servers->change(method, std::move(parameters)));
    if (!page.ok()) co_return complain({page.code(), "the list is not complete: " + page.error().message});
    for (const answers::DamagedFile& file : page->files) {
      const std::string line = options.as_json
                                   ? print_line(json_of_answer(file))
                                   : fmt::format("{}: {}\n", for_terminal(file.path), explain_harm(file.reason));
      std::fputs(line.c_str(), stdout);
      ++count;
    }
    if (std::fflush(stdout) != 0) co_return Outcome{kExitNotWell, "", ""};  // nobody reads on
    next = page->next;
  } while (!next.empty());
  if (count == 0) co_return Outcome{};
  co_return Outcome{
      kExitNotWell, "",
      count_of(count, "file", "files") +
          " cannot be read: bring back the dataservers that are offline (mend status), or restore from a backup"};
}

}  // namespace

void add_damaged(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<DamagedOptions>();
  CLI::App& app = add_command(group, "damaged",
                              "List the files that cannot be read. A damaged block is known only after a read or a "
                              "scrub has found it. The exit code is 1 if there are such files.",
                              choice);
  app.add_flag("--trash", options->in_trash, "List unreadable files in the trash instead, by their former paths");
  app.add_flag("--json", options->as_json, "Print one line of JSON per file");
  run_on_choice(app, choice, options, list_damaged);
}

}  // namespace mendfs::mend
