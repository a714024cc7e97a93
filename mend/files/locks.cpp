// `mend locks`: who has locks on files, and who waits.
#include <fmt/core.h>

#include <memory>
#include <utility>

#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "rpc/arguments.h"

namespace mendfs::mend {
namespace {

struct LocksOptions {
  std::string to_break;
  bool as_json = false;
};

std::string describe_lock(const rpc::Struct& lock) {
  const std::string client = text(lock, "client");
  const std::string path = text(lock, "path");
  // A delegation is the mount's own.
  const std::string process = number(lock, "pid") == 0 ? "" : fmt::format("process {} of ", number(lock, "pid"));
  return fmt::format("{}  {} {} {} lock on bytes {} for {} s by {}{}\n",
                     path.empty() ? "inode " + text(lock, "inode") : path, text(lock, "state"), text(lock, "type"),
                     text(lock, "kind"), text(lock, "bytes"), number(lock, "since_ms") / 1000, process,
                     client.empty() ? "a mount that has died: its locks end within seconds" : client);
}

Task<Outcome> list_locks(Servers* servers, bool as_json) {
  Outcome outcome;
  rpc::Array all;
  std::string after = "0";
  while (true) {
    std::vector<rpc::Value> parameters{after};
    const auto answer = co_await servers->ask("locks.list", std::move(parameters));
    if (!answer.ok()) co_return complain(answer.error());
    const rpc::Array* page = answer->get<rpc::Array>();
    if (page == nullptr) co_return complain({ErrorCode::Unavailable, "the metaserver gave no list: another version?"});
    if (page->empty()) break;
    all.insert(all.end(), page->begin(), page->end());
    const rpc::Struct* last = page->back().get<rpc::Struct>();
    if (last == nullptr) break;
    after = text(*last, "inode");
  }
  for (const rpc::Struct& lock : structs({{"locks", all}}, "locks")) outcome.output += describe_lock(lock);
  if (as_json) outcome.output = print(to_json(all));
  co_return outcome;
}

Task<Outcome> break_locks(Servers* servers, std::string path) {
  std::vector<rpc::Value> parameters{rpc::text_or_bytes(path)};
  const auto answer = co_await servers->change("locks.break", std::move(parameters));
  if (!answer.ok()) co_return complain(about(path, answer.error()));
  const std::uint64_t count = number({{"count", *answer}}, "count");
  co_return Outcome{kExitDone, fmt::format("{}: {} broken\n", path, count_of(count, "lock", "locks")), ""};
}

}  // namespace

void add_locks(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<LocksOptions>();
  CLI::App& app = add_command(group, "locks", "Lists who has locks on files, and who waits for one.", choice);
  add_path(app, "--break", options->to_break,
           "Take all locks on this file from those who have them: their reads and writes of it fail from then on",
           choice);
  app.add_flag("--json", options->as_json, "Print JSON");
  app.callback([options, &choice] {
    choice.run = [options](Servers& servers) {
      return options->to_break.empty() ? list_locks(&servers, options->as_json)
                                       : break_locks(&servers, options->to_break);
    };
  });
}

}  // namespace mendfs::mend
