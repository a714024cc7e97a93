#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "env/future.h"
#include "env/posix/sockets/key_report.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/event_text.h"

namespace mendfs::mend {
namespace {

constexpr auto kNewEventsEvery = std::chrono::seconds(1);
constexpr std::size_t kPathsAtOnce = 1000;  // ns.paths and ns.block_paths take no more

struct EventOptions {
  bool as_json = false;
  bool follow = false;
};

/// Asks for what is new since its last look.
class EventReader {
 public:
  explicit EventReader(Servers& servers) : servers_(servers) {}

  Task<Result<std::vector<rpc::Struct>>> read();
  /// A sentence, if the last look has missed some dataservers.
  std::string missing() const {
    if (silent_.empty()) return "";
    return fmt::format("dataserver {} does not answer: its events are missing here", *silent_.begin());
  }

 private:
  Task<Result<rpc::Value>> ask_slot(rpc::Struct slot);
  Task<std::vector<rpc::Struct>> ask_for_token_uses(rpc::Struct slot);
  Task<bool> name_by_blocks(std::vector<rpc::Struct>* events);
  Task<void> name(std::vector<rpc::Struct>* events, const rpc::Struct* status);

  Servers& servers_;
  std::map<std::uint64_t, std::uint64_t> seen_;  // the last number of each dataserver
  std::uint64_t trash_seen_ = 0;                 // the time of the last event of the trash
  std::set<std::string> seen_uses_;
  std::set<std::uint64_t> silent_;
};

Task<Result<rpc::Value>> EventReader::ask_slot(rpc::Struct slot) {
  MENDFS_CO_TRY(Address address, parse_address(text(slot, "address")));
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(std::to_string(seen_[number(slot, "slot")]));
  co_return co_await servers_.ask_server(std::move(address), "events.list", std::move(parameters));
}

/// None of a dataserver that has no key.
Task<std::vector<rpc::Struct>> EventReader::ask_for_token_uses(rpc::Struct slot) {
  std::vector<rpc::Struct> events;
  const Result<Address> address = parse_address(text(slot, "address"));
  if (!address.ok()) co_return events;
  const Result<std::string> answer = co_await servers_.glance_at_target(*address, kKeysTarget);
  const bool is_silent = answer.code() == ErrorCode::Unavailable || answer.code() == ErrorCode::OutcomeUnknown;
  if (is_silent) silent_.insert(number(slot, "slot"));
  const std::optional<KeyReport> report = KeyReport::parse(answer.ok() ? *answer : "");
  if (!report) co_return events;
  for (const TokenUse& use : report->uses)
    if (seen_uses_.insert(use.text()).second)
      events.push_back({{"what", "token"},
                        {"found_ns", use.time},
                        {"server", number(slot, "slot")},
                        {"token", use.token},
                        {"peer", use.peer},
                        {"host", use.host}});
  co_return events;
}

/// False if the metaserver does not tell, as that of 1.0.0.
Task<bool> EventReader::name_by_blocks(std::vector<rpc::Struct>* events) {
  for (std::size_t begin = 0; begin < events->size(); begin += kPathsAtOnce) {
    const std::size_t count = std::min(events->size() - begin, kPathsAtOnce);
    rpc::Array some;
    for (std::size_t i = 0; i < count; ++i) some.emplace_back((*events)[begin + i]);
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(std::move(some));
    const Result<rpc::Value> answer = co_await servers_.ask("ns.block_paths", std::move(parameters));
    const rpc::Array* owners = answer.ok() ? answer->get<rpc::Array>() : nullptr;
    if (owners == nullptr || owners->size() != count) co_return false;
    for (std::size_t i = 0; i < count; ++i) {
      const rpc::Struct* owner = (*owners)[i].get<rpc::Struct>();
      if (owner == nullptr || owner->empty()) continue;
      for (const char* member : {"path", "kept_in"}) (*events)[begin + i][member] = text(*owner, member);
    }
  }
  co_return true;
}

Task<void> EventReader::name(std::vector<rpc::Struct>* events, const rpc::Struct* status) {
  EventNames names;
  for (const rpc::Struct& session : structs(*status, "sessions"))
    names.clients[text(session, "session")] = text(session, "client");
  std::set<std::string> inodes;
  const bool are_named = co_await name_by_blocks(events);
  for (const rpc::Struct& event : *events)
    if (!are_named && !event.contains("path")) inodes.insert(std::to_string(number(event, "inode")));
  for (auto next = inodes.begin(); next != inodes.end();) {
    rpc::Array some;
    while (next != inodes.end() && some.size() < kPathsAtOnce) some.emplace_back(*next++);
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(std::move(some));
    // Without a path, an event names the inode.
    const Result<rpc::Struct> paths = members_of(co_await servers_.ask("ns.paths", std::move(parameters)));
    if (paths.ok())
      for (const auto& [inode, path] : *paths) names.paths[inode] = text(*paths, inode);
  }
  for (rpc::Struct& event : *events) add_names(event, names);
}

Task<Result<std::vector<rpc::Struct>>> EventReader::read() {
  MENDFS_CO_TRY(const rpc::Value answer, co_await servers_.ask("ring.status"));
  const rpc::Struct* status = answer.get<rpc::Struct>();
  if (status == nullptr) co_return Error{ErrorCode::Unavailable, "the metaserver gave no status: another version?"};
  std::vector<Task<Result<rpc::Value>>> questions;
  const std::vector<rpc::Struct> slots = structs(*status, "slots");
  for (const rpc::Struct& slot : slots) questions.push_back(ask_slot(slot));
  const std::vector<Result<rpc::Value>> answers = co_await all_of(servers_.loop(), std::move(questions));
  std::vector<rpc::Struct> events;
  std::vector<Task<std::vector<rpc::Struct>>> token_questions;
  silent_.clear();
  for (std::size_t i = 0; i < slots.size(); ++i) {
    const std::uint64_t slot = number(slots[i], "slot");
    if (!answers[i].ok()) {
      silent_.insert(slot);
      continue;
    }
    token_questions.push_back(ask_for_token_uses(slots[i]));
    for (rpc::Struct& event : events_of(*answers[i], slot)) {
      seen_[slot] = number(event, "number");
      events.push_back(std::move(event));
    }
  }
  if (!events.empty()) co_await name(&events, status);
  for (rpc::Struct& event : structs(part_of(*status, "trash"), "events")) {
    if (number(event, "found_ns") <= trash_seen_) continue;
    trash_seen_ = number(event, "found_ns");
    events.push_back(std::move(event));
  }
  const std::vector<std::vector<rpc::Struct>> uses = co_await all_of(servers_.loop(), std::move(token_questions));
  for (const std::vector<rpc::Struct>& some : uses) events.insert(events.end(), some.begin(), some.end());
  sort_events(events);
  co_return events;
}

std::string write_events(const std::vector<rpc::Struct>& events, bool as_json) {
  std::string lines;
  for (const rpc::Struct& event : events) lines += as_json ? print_line(to_json(event)) : describe_event(event);
  return lines;
}

Task<Outcome> follow(Servers* servers, EventOptions options) {
  EventReader reader(*servers);
  std::string said;
  for (;;) {
    // A server may be away for a while: that is when there is something to see.
    const auto events = co_await reader.read();
    const std::string trouble = events.ok() ? reader.missing() : events.error().message;
    if (trouble != std::exchange(said, trouble) && !trouble.empty())
      std::fprintf(stderr, "mend: %s\n", trouble.c_str());
    if (events.ok()) {
      std::fputs(write_events(*events, options.as_json).c_str(), stdout);
      if (std::fflush(stdout) != 0) co_return Outcome{};  // nobody reads on
    }
    co_await sleep_for(servers->loop(), kNewEventsEvery);
  }
}

Task<Outcome> show_events(Servers* servers, EventOptions options) {
  EventReader reader(*servers);
  const auto events = co_await reader.read();
  if (!events.ok()) co_return complain(events.error());
  Outcome outcome;
  outcome.output = write_events(*events, options.as_json);
  outcome.complaint = reader.missing();
  if (!outcome.complaint.empty()) outcome.exit_code = kExitNotWell;
  co_return outcome;
}

}  // namespace

void add_events(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<EventOptions>();
  CLI::App& app = add_command(group, "events",
                              "Shows what the dataservers have found damaged, the newest 1000 events of each: when, by "
                              "whom, which blocks, and where the good copy came from. Also when files left the trash "
                              "early, when a census found orphans, and each use of a token.",
                              choice);
  app.add_flag("--follow,-f", options->follow, "Go on, and show new events as they come");
  app.add_flag("--json", options->as_json, "Print a line of JSON for each");
  app.callback([options, &choice] {
    choice.run = [options](Servers& servers) {
      return options->follow ? follow(&servers, *options) : show_events(&servers, *options);
    };
  });
}

}  // namespace mendfs::mend
