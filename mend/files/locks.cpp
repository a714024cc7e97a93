// `mend locks`: who has locks on files, and who waits.
#include <fmt/core.h>

#include <memory>
#include <utility>

#include "answers/files.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "rpc/arguments.h"

namespace mendfs::mend {
namespace {

struct LocksOptions {
  std::string to_break;
  bool as_json = false;
};

std::string describe_lock(const answers::Lock& lock) {
  const std::string client = lock.client.value_or("");
  const std::string& path = lock.path;
  // A delegation is the mount's own.
  const std::string process = lock.pid == 0 ? "" : fmt::format("process {} of ", lock.pid);
  return fmt::format("{}  {} {} {} lock on bytes {} for {} s by {}{}\n",
                     path.empty() ? "inode " + std::to_string(lock.inode) : path, lock.state, lock.type, lock.kind,
                     lock.bytes, lock.since_ms / 1000, process,
                     client.empty() ? "a mount that has died: its locks end within seconds" : client);
}

Task<Outcome> list_locks(Servers* servers, bool as_json) {
  Outcome outcome;
  std::vector<answers::Lock> all;
  std::string after = "0";
  while (true) {
    std::vector<rpc::Value> parameters{after};
    const auto answer = co_await servers->ask("locks.list", std::move(parameters));
    const auto page = rpc::from_answer<std::vector<answers::Lock>>(answer);
    if (!page.ok()) co_return complain(page.error());
    if (page->empty()) break;
    all.insert(all.end(), page->begin(), page->end());
    after = std::to_string(page->back().inode);
  }
  for (const answers::Lock& lock : for_terminal(all)) outcome.output += describe_lock(lock);
  if (as_json) outcome.output = print(json_of_answer(all));
  co_return outcome;
}

Task<Outcome> break_locks(Servers* servers, std::string path) {
  std::vector<rpc::Value> parameters{rpc::text_or_bytes(path)};
  const auto count = rpc::from_answer<std::uint64_t>(co_await servers->change("locks.break", std::move(parameters)));
  if (!count.ok()) co_return complain(about(path, count.error()));
  co_return Outcome{kExitDone, fmt::format("{}: {} broken\n", path, count_of(*count, "lock", "locks")), ""};
}

}  // namespace

void add_locks(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<LocksOptions>();
  CLI::App& app =
      add_command(group, "locks",
                  "List or break file locks. The list shows who holds each lock and who is waiting for it.", choice);
  add_path(app, "--break", options->to_break,
           "Revoke all locks on this file. The programs that held them get errors when they read or write it", choice);
  app.add_flag("--json", options->as_json, "Print JSON");
  app.callback([options, &choice] {
    choice.run = [options](Servers& servers) {
      return options->to_break.empty() ? list_locks(&servers, options->as_json)
                                       : break_locks(&servers, options->to_break);
    };
  });
}

}  // namespace mendfs::mend
