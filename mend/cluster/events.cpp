#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "answers/cluster_status.h"
#include "env/future.h"
#include "env/posix/sockets/key_report.h"
#include "mend/base/answer.h"
#include "mend/base/commands.h"
#include "mend/cluster/event_text.h"

namespace mendfs::mend {
namespace {

constexpr auto kNewEventsEvery = std::chrono::seconds(1);
constexpr std::size_t kPathsAtOnce = 1000;  // ns.block_paths takes no more

struct EventOptions {
  bool as_json = false;
  bool follow = false;
};

/// Asks for what is new since its last look.
class EventReader {
 public:
  explicit EventReader(Servers& servers) : servers_(servers) {}

  Task<Result<std::string>> read(bool as_json);
  /// A sentence, if the last look has missed some dataservers.
  std::string missing() const {
    if (silent_.empty()) return "";
    return fmt::format("dataserver {} does not answer: its events are missing here", *silent_.begin());
  }

 private:
  Task<Result<rpc::Value>> ask_slot(answers::Dataserver slot);
  Task<std::vector<TokenEvent>> ask_for_token_uses(answers::Dataserver slot);
  Task<void> name_by_blocks(std::vector<NamedDamage>* events);
  Task<void> name(std::vector<NamedDamage>* events, const answers::ClusterStatus* status);

  Servers& servers_;
  std::map<std::uint64_t, std::uint64_t> seen_;  // the last number of each dataserver
  std::int64_t trash_seen_ = 0;                  // the time of the last event of the trash
  std::set<std::string> seen_uses_;
  std::set<std::pair<std::int64_t, std::string>> seen_of_mounts_;
  std::set<std::uint64_t> silent_;
};

Task<Result<rpc::Value>> EventReader::ask_slot(answers::Dataserver slot) {
  MENDFS_CO_TRY(Address address, parse_address(slot.address));
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(std::to_string(seen_[slot.slot]));
  co_return co_await servers_.ask_server(std::move(address), "events.list", std::move(parameters));
}

/// None of a dataserver that has no key.
Task<std::vector<TokenEvent>> EventReader::ask_for_token_uses(answers::Dataserver slot) {
  std::vector<TokenEvent> events;
  const Result<Address> address = parse_address(slot.address);
  if (!address.ok()) co_return events;
  const Result<std::string> answer = co_await servers_.glance_at_target(*address, kKeysTarget);
  const bool is_silent = answer.code() == ErrorCode::Unavailable || answer.code() == ErrorCode::OutcomeUnknown;
  if (is_silent) silent_.insert(slot.slot);
  const std::optional<KeyReport> report = KeyReport::parse(answer.ok() ? *answer : "");
  if (!report) co_return events;
  for (const TokenUse& use : report->uses)
    if (seen_uses_.insert(use.text()).second) events.push_back({use.time, slot.slot, use.token, use.peer, use.host});
  co_return events;
}

/// If the metaserver does not answer, the events name their inodes.
Task<void> EventReader::name_by_blocks(std::vector<NamedDamage>* events) {
  for (std::size_t begin = 0; begin < events->size(); begin += kPathsAtOnce) {
    const std::size_t count = std::min(events->size() - begin, kPathsAtOnce);
    rpc::Array some;
    for (std::size_t i = 0; i < count; ++i) some.push_back(rpc::to_value((*events)[begin + i].place));
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(std::move(some));
    const Result<rpc::Value> answer = co_await servers_.ask("ns.block_paths", std::move(parameters));
    const auto owners = rpc::printable_answer<std::vector<answers::BlockOwner>>(answer);
    if (!owners.ok() || owners->size() != count) co_return;
    for (std::size_t i = 0; i < count; ++i) (*events)[begin + i].owner = (*owners)[i];
  }
}

Task<void> EventReader::name(std::vector<NamedDamage>* events, const answers::ClusterStatus* status) {
  std::map<std::string, std::string> clients;
  for (const answers::Session& session : status->sessions) clients[session.session] = session.client;
  for (NamedDamage& event : *events)
    if (event.session && clients.contains(*event.session)) event.client = clients[*event.session];
  co_await name_by_blocks(events);
}

Task<Result<std::string>> EventReader::read(bool as_json) {
  MENDFS_CO_TRY(const auto status, rpc::printable_answer<answers::ClusterStatus>(co_await servers_.ask("ring.status")));
  std::vector<Task<Result<rpc::Value>>> questions;
  for (const answers::Dataserver& slot : status.slots) questions.push_back(ask_slot(slot));
  const std::vector<Result<rpc::Value>> told = co_await all_of(servers_.loop(), std::move(questions));
  std::vector<NamedDamage> damage;
  std::vector<Task<std::vector<TokenEvent>>> token_questions;
  silent_.clear();
  for (std::size_t i = 0; i < told.size(); ++i) {
    const std::uint32_t slot = status.slots[i].slot;
    auto events = rpc::from_answer<std::vector<NamedDamage>>(told[i]);
    if (!events.ok()) {
      silent_.insert(slot);
      continue;
    }
    token_questions.push_back(ask_for_token_uses(status.slots[i]));
    for (NamedDamage& event : *events) {
      event.server = slot;
      seen_[slot] = event.number;
      damage.push_back(std::move(event));
    }
  }
  if (!damage.empty()) co_await name(&damage, &status);
  EventLines lines(as_json);
  for (const NamedDamage& event : damage) lines.add(event);
  for (const answers::TrashEvent& event : status.trash.events) {
    if (event.found_ns <= trash_seen_) continue;
    trash_seen_ = event.found_ns;
    lines.add(event);
  }
  // An error here must not lose the events above, which count as seen.
  const auto mounts = rpc::from_answer<answers::MountEvents>(co_await servers_.ask("mount.events"));
  if (mounts.ok())
    for (const answers::MountEvent& event : mounts->events)
      if (seen_of_mounts_.emplace(event.found_ns, event.mount).second) lines.add(event);
  const std::vector<std::vector<TokenEvent>> uses = co_await all_of(servers_.loop(), std::move(token_questions));
  for (const std::vector<TokenEvent>& some : uses)
    for (const TokenEvent& event : some) lines.add(event);
  co_return lines.text();
}

Task<Outcome> follow(Servers* servers, EventOptions options) {
  EventReader reader(*servers);
  std::string said;
  for (;;) {
    // A server may be away for a while: that is when there is something to see.
    const auto events = co_await reader.read(options.as_json);
    const std::string trouble = events.ok() ? reader.missing() : events.error().message;
    if (trouble != std::exchange(said, trouble) && !trouble.empty())
      std::fprintf(stderr, "mend: %s\n", trouble.c_str());
    if (events.ok()) {
      std::fputs(events->c_str(), stdout);
      if (std::fflush(stdout) != 0) co_return Outcome{};  // nobody reads on
    }
    co_await sleep_for(servers->loop(), kNewEventsEvery);
  }
}

Task<Outcome> show_events(Servers* servers, EventOptions options) {
  EventReader reader(*servers);
  const auto events = co_await reader.read(options.as_json);
  if (!events.ok()) co_return complain(events.error());
  Outcome outcome;
  outcome.output = *events;
  outcome.complaint = reader.missing();
  if (!outcome.complaint.empty()) outcome.exit_code = kExitNotWell;
  co_return outcome;
}

}  // namespace

void add_events(CLI::App& group, Choice& choice) {
  auto options = std::make_shared<EventOptions>();
  CLI::App& app = add_command(
      group, "events",
      "Show recent damage, repairs and other events. For each damaged block you see when and how it was found, and "
      "where the good copy came from (the newest 1000 events of each dataserver). The list also shows early purges of "
      "the trash, orphaned data, uses of tokens, and mounts that restarted or vanished.",
      choice);
  app.add_flag("--follow,-f", options->follow, "Keep running, and show new events as they occur");
  app.add_flag("--json", options->as_json, "Print one line of JSON per event");
  app.callback([options, &choice] {
    choice.run = [options](Servers& servers) {
      return options->follow ? follow(&servers, *options) : show_events(&servers, *options);
    };
  });
}

}  // namespace mendfs::mend
