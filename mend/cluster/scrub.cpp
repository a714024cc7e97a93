// `mend scrub`: all dataservers read and verify all that they have.
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "env/future.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"

namespace mendfs::mend {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLookEvery = 500ms;

struct ScrubOptions {
  bool only_status = false;
  bool wait = false;
  bool as_json = false;
};

struct ServerScrub {
  rpc::Struct slot;
  rpc::Struct scrub;          // scrub.status; empty: it does not answer
  bool is_cut_short = false;  // the pass that was waited for has not come to its end
};

Task<ServerScrub> ask_slot(Servers* servers, rpc::Struct slot, std::string method) {
  ServerScrub state{std::move(slot), {}, false};
  const Result<Address> address = parse_address(text(state.slot, "address"));
  if (!address.ok()) co_return state;
  const auto answer = co_await servers->ask_server(*address, std::move(method));
  if (const rpc::Struct* members = answer.ok() ? answer->get<rpc::Struct>() : nullptr) state.scrub = *members;
  co_return state;
}

Task<std::vector<ServerScrub>> ask_all(Servers* servers, std::vector<rpc::Struct> slots, std::string method) {
  std::vector<Task<ServerScrub>> questions;
  for (const rpc::Struct& slot : slots) questions.push_back(ask_slot(servers, slot, method));
  co_return co_await all_of(servers->loop(), std::move(questions));
}

bool any_runs(const std::vector<ServerScrub>& states) {
  for (const ServerScrub& state : states)
    if (flag(state.scrub, "running")) return true;
  return false;
}

std::string describe_scrub(const ServerScrub& state) {
  const std::string who = fmt::format("dataserver {} {:<21} ", number(state.slot, "slot"), text(state.slot, "address"));
  if (state.scrub.empty()) return who + "does not answer: mend status says more\n";
  if (state.is_cut_short) return who + "did not get to the end: its log says why\n";
  const bool is_running = flag(state.scrub, "running");
  if (!is_running && number(state.scrub, "passes") == 0) return who + "not scrubbed since it was started\n";
  const std::string found =
      fmt::format("{} damaged, {} mended", number(state.scrub, "blocks_bad"), number(state.scrub, "blocks_mended"));
  return fmt::format("{}{} {} blocks{}, {}\n", who, is_running ? "scrubbing:" : "scrubbed",
                     number(state.scrub, "blocks_checked"),
                     is_running ? fmt::format(" of about {}", number(state.scrub, "blocks_total")) : "", found);
}

Outcome report(const std::vector<ServerScrub>& states, bool as_json) {
  Outcome outcome;
  std::uint64_t left = 0;
  bool all_answer = true;
  nlohmann::ordered_json json = nlohmann::ordered_json::array();
  for (const ServerScrub& state : states) {
    const bool is_done = !flag(state.scrub, "running");
    const std::uint64_t bad = number(state.scrub, "blocks_bad");
    if (is_done) left += bad - std::min(bad, number(state.scrub, "blocks_mended"));
    all_answer = all_answer && !state.scrub.empty() && !state.is_cut_short;
    outcome.output += describe_scrub(state);
    nlohmann::ordered_json server{{"slot", number(state.slot, "slot")}, {"address", text(state.slot, "address")}};
    server.update(to_json(state.scrub));
    json.push_back(std::move(server));
  }
  if (as_json) outcome.output = print(json);
  if (!all_answer || left > 0) outcome.exit_code = kExitNotWell;
  if (left > 0)
    outcome.complaint = fmt::format(
        "{} could not be mended: once all servers are up (mend status), scrub again; mend damaged lists the files that "
        "cannot be read",
        count_of(left, "block", "blocks"));
  else if (!all_answer)
    outcome.complaint =
        "not all dataservers answer, or got to the end: start them again (mend status), and scrub again";
  return outcome;
}

Task<Outcome> scrub(Servers* servers, ScrubOptions options) {
  const Result<rpc::Struct> status = members_of(co_await servers->ask("ring.status"));
  if (!status.ok()) co_return complain(status.error());
  const std::vector<rpc::Struct> slots = structs(*status, "slots");
  const std::vector<ServerScrub> begun =
      co_await ask_all(servers, slots, options.only_status ? "scrub.status" : "scrub.start");
  std::vector<ServerScrub> states = begun;
  while (options.wait && any_runs(states)) {
    co_await sleep_for(servers->loop(), kLookEvery);
    states = co_await ask_all(servers, slots, "scrub.status");
  }
  for (std::size_t i = 0; options.wait && i < states.size(); ++i) {
    const bool has_ended = number(states[i].scrub, "passes") > number(begun[i].scrub, "passes");
    states[i].is_cut_short = begun[i].scrub.empty() || (flag(begun[i].scrub, "running") && !has_ended);
  }
  co_return report(states, options.as_json);
}

}  // namespace

void add_scrub(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<ScrubOptions>();
  CLI::App& app = add_command(group, "scrub",
                              "Has all dataservers read and verify all that they have, now, and mend what is damaged. "
                              "They do so by themselves as often as their --scrub-every says.",
                              choice);
  app.add_flag("--status", options->only_status, "Start nothing: show how far they are");
  app.add_flag("--wait", options->wait, "Return when all have ended");
  app.add_flag("--json", options->as_json, "Print JSON");
  app.callback([options, &choice] { choice.run = [options](Servers& servers) { return scrub(&servers, *options); }; });
}

}  // namespace mendfs::mend
