// `mend scrub`: all dataservers read and verify all that they have.
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "answers/cluster_status.h"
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
  answers::Dataserver slot;
  answers::ScrubStatus scrub;
  bool has_answered = false;
  bool is_cut_short = false;  // the pass that was waited for has not come to its end
  std::string refusal;        // what it said instead of an answer
};

Task<ServerScrub> ask_slot(Servers* servers, answers::Dataserver slot, std::string method) {
  ServerScrub state{std::move(slot), {}, false, false, ""};
  const Result<Address> address = parse_address(state.slot.address);
  if (!address.ok()) co_return state;
  const auto answer =
      rpc::printable_answer<answers::ScrubStatus>(co_await servers->ask_server(*address, std::move(method)));
  state.has_answered = answer.ok();
  if (answer.ok()) state.scrub = *answer;
  if (answer.code() == ErrorCode::Refused || answer.code() == ErrorCode::NotSupported)
    state.refusal = for_terminal(answer.error().message);
  co_return state;
}

/// Of a pass that has ended.
std::string why_unchecked(const ServerScrub& state) { return state.scrub.running ? "" : state.scrub.unchecked; }

std::string describe_scrub(const ServerScrub& state) {
  const std::string who = fmt::format("dataserver {} {:<21} ", state.slot.slot, state.slot.address);
  if (!state.refusal.empty()) return fmt::format("{}refuses: {}\n", who, state.refusal);
  if (!state.has_answered) return who + "does not answer: mend status says more\n";
  const std::string found = fmt::format("{} damaged, {} repaired", state.scrub.blocks_bad, state.scrub.blocks_mended);
  if (const std::string why = why_unchecked(state); !why.empty())
    return fmt::format("{}not all was checked: {} ({})\n", who, why, found);
  const bool is_running = state.scrub.running;
  if (!is_running && state.scrub.passes == 0) return who + "not scrubbed since it was started\n";
  if (state.is_cut_short) return who + "did not finish: its log says why\n";
  return fmt::format("{}{} {} blocks{}, {}\n", who, is_running ? "scrubbing:" : "scrubbed", state.scrub.blocks_checked,
                     is_running ? fmt::format(" of about {}", state.scrub.blocks_total) : "", found);
}

Outcome report(const std::vector<ServerScrub>& states, bool as_json) {
  Outcome outcome;
  std::uint64_t left = 0;
  bool all_answer = true;
  nlohmann::ordered_json json = nlohmann::ordered_json::array();
  for (const ServerScrub& state : states) {
    const bool is_done = !state.scrub.running;
    const std::uint64_t bad = state.scrub.blocks_bad;
    if (is_done) left += bad - std::min(bad, state.scrub.blocks_mended);
    const bool is_sound = state.has_answered && !state.is_cut_short && why_unchecked(state).empty();
    all_answer = all_answer && is_sound;
    outcome.output += describe_scrub(state);
    nlohmann::ordered_json server{{"slot", state.slot.slot}, {"address", state.slot.address}};
    if (state.has_answered) server.update(json_of_answer(state.scrub));
    server["failed"] = !is_sound;
    json.push_back(std::move(server));
  }
  if (std::ranges::any_of(states, [](const ServerScrub& state) { return state.scrub.blocks_bad > 0; }))
    outcome.output +=
        "\"damaged\" also counts blocks that a dataserver found missing on another one: mend events says whose copy it "
        "was\n";
  if (as_json) outcome.output = print(json);
  if (!all_answer || left > 0) outcome.exit_code = kExitNotWell;
  if (left > 0)
    outcome.complaint = fmt::format(
        "{} could not be repaired: once all servers are up (mend status), scrub again; mend damaged lists the files "
        "that cannot be read, and with --trash those in the trash",
        count_of(left, "block", "blocks"));
  else if (!all_answer)
    outcome.complaint = "not all dataservers answer, or have checked all: once all is well (mend status), scrub again";
  return outcome;
}

Task<ServerScrub> wait_for_end(Servers* servers, ServerScrub begun) {
  ServerScrub state = begun;
  while (state.scrub.running) {
    co_await sleep_for(servers->loop(), kLookEvery);
    state = co_await ask_slot(servers, begun.slot, "scrub.status");
  }
  const std::uint64_t passes_before = begun.scrub.running ? begun.scrub.passes : 0;
  state.is_cut_short = state.scrub.passes <= passes_before;
  co_return state;
}

Task<ServerScrub> scrub_slot(Servers* servers, answers::Dataserver slot, ScrubOptions options) {
  ServerScrub state = co_await ask_slot(servers, slot, "scrub.status");
  if (!options.only_status && state.has_answered) {
    const bool was_running = state.scrub.running;
    state = co_await ask_slot(servers, slot, "scrub.start");
    // That has only hurried a pass which may have read most blocks days ago.
    if (options.wait && was_running) {
      state = co_await wait_for_end(servers, std::move(state));
      if (!state.is_cut_short) state = co_await ask_slot(servers, slot, "scrub.start");
    }
  }
  if (options.wait && !state.is_cut_short) state = co_await wait_for_end(servers, std::move(state));
  co_return state;
}

Task<Outcome> scrub(Servers* servers, ScrubOptions options) {
  const auto status = rpc::printable_answer<answers::ClusterStatus>(co_await servers->ask("ring.status"));
  if (!status.ok()) co_return complain(status.error());
  std::vector<Task<ServerScrub>> scrubs;
  for (const answers::Dataserver& slot : status->slots) scrubs.push_back(scrub_slot(servers, slot, options));
  const std::vector<ServerScrub> states = co_await all_of(servers->loop(), std::move(scrubs));
  co_return report(states, options.as_json);
}

}  // namespace

void add_scrub(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<ScrubOptions>();
  CLI::App& app = add_command(
      group, "scrub",
      "Verify and repair all stored data now. Each dataserver reads all of its blocks and repairs damaged ones from "
      "other copies. Scrubs also run automatically, as often as the dataservers' setting scrub-every says.",
      choice);
  app.add_flag("--status", options->only_status, "Only show the progress");
  app.add_flag("--wait", options->wait,
               "Wait until all dataservers have finished. If a scrub is already running, also wait for a complete new "
               "one, unless --status is given");
  app.add_flag("--json", options->as_json, "Print JSON");
  run_on_choice(app, choice, options, scrub);
}

}  // namespace mendfs::mend
