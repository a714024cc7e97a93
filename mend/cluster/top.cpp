// `mend top`: who causes the load.
#include <sys/ioctl.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <utility>

#include "env/future.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/top_text.h"

namespace mendfs::mend {
namespace {

constexpr auto kTopEvery = std::chrono::seconds(2);
constexpr const char* kClearScreen = "\x1b[H\x1b[J";

struct TopOptions {
  bool as_json = false;
  bool once = false;
};

/// Returns nothing if the output does not go to a terminal.
std::optional<Screen> find_screen() {
  if (::isatty(STDOUT_FILENO) == 0) return std::nullopt;
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || size.ws_row == 0) return Screen{80, 24};
  return Screen{size.ws_col, size.ws_row};
}

Task<Outcome> show_one_sample(Servers* servers, bool as_json) {
  const Result<rpc::Value> answer = co_await servers->ask("load.status");
  const auto load = rpc::printable_answer<answers::LoadStatus>(answer);
  if (!load.ok()) co_return complain(load.error());
  Outcome outcome;
  outcome.output = as_json ? print(to_json(*answer)) : describe_top(*load, std::nullopt);
  outcome.complaint = silence_in(*load);
  if (!outcome.complaint.empty()) outcome.exit_code = kExitNotWell;
  co_return outcome;
}

Task<Outcome> keep_showing_load(Servers* servers) {
  for (bool is_first = true;; is_first = false) {
    const Time begun = servers->loop().now();
    const auto load = rpc::printable_answer<answers::LoadStatus>(co_await servers->ask("load.status"));
    // Only the first failure ends the command, since it likely means a wrong address. Later, the metaserver may just be
    // away for a while.
    if (!load.ok() && is_first) co_return complain(load.error());
    const std::optional<Screen> screen = find_screen();
    std::string page = load.ok() ? describe_top(*load, screen) : "No figures: " + load.error().message + "\n";
    if (screen)
      page.insert(0, kClearScreen);
    else
      page += '\n';
    std::fputs(page.c_str(), stdout);
    if (std::fflush(stdout) != 0) co_return Outcome{};  // nobody reads on
    co_await sleep_until(servers->loop(), begun + kTopEvery);
  }
}

}  // namespace

void add_top(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<TopOptions>();
  CLI::App& app =
      add_command(group, "top",
                  "Show which mounts and users cause the load. It lists the reads, writes, calls and waiting times of "
                  "each mount, user and dataserver, and refreshes every 2 s until you press Ctrl-C.",
                  choice);
  app.add_flag("--once", options->once, "Print one sample");
  app.add_flag("--json", options->as_json, "Print one sample as JSON, with totals");
  app.footer(
      "WAIT is the mean duration of a call. WAITING counts the calls that have been stalled for a second or "
      "more.\n\nExit code with --once or --json: 0 all answered; 1 a dataserver or a mount did not; 2 no metaserver "
      "did.");
  app.callback([options, &choice] {
    choice.run = [options](Servers& servers) {
      if (options->once || options->as_json) return show_one_sample(&servers, options->as_json);
      return keep_showing_load(&servers);
    };
  });
}

}  // namespace mendfs::mend
