#include "tests/sim/cluster/monitor.h"

#include <fmt/core.h>

#include <algorithm>

#include "block/placement.h"
#include "env/future.h"

namespace mendfs::sim {
namespace {

using namespace std::chrono_literals;

/// A report with more lists is asked for less often.
constexpr std::size_t kListsOfShortReport = 16;

bool is_up(const answers::Dataserver& slot) { return slot.state == "up" && slot.writable && !slot.leaving; }

bool is_whole(const answers::PlacementGroup& list) {
  const std::size_t holders = list.holders.size();
  return holders == list.copies && holders == list.complete.size();
}

}  // namespace

Task<void> Monitor::watch(Loop& loop, metaserver::MetaServer& server) {
  for (;;) {
    co_await sleep_for(loop, status_.placement_groups().size() > kListsOfShortReport ? 1000ms : 500ms);
    const Time asked = loop.now();
    Result<answers::ClusterStatus> status = co_await server.status();
    if (status.ok() && asked > reported_) take(std::move(*status), asked);
  }
}

bool Monitor::is_recovered(const std::string& client, Time since) const {
  return reported_ > since && status_.sizes_pending == 0 && !clients_.contains(client);
}

std::set<std::string> Monitor::sessions_of(const std::string& client) const {
  const auto found = sessions_.find(client);
  return found == sessions_.end() ? std::set<std::string>() : found->second;
}

std::set<std::uint32_t> Monitor::rings_for_new_files(std::uint64_t copy_count) const {
  std::set<std::uint32_t> rings;
  for (const answers::PlacementGroup& list : status_.placement_groups()) {
    if (list.takes_files && list.copies == copy_count) rings.insert(ring_index(Range{list.range}));
  }
  return rings;
}

std::uint64_t Monitor::drain_space_missing() const { return status_.drain_space_missing; }

void Monitor::take(answers::ClusterStatus status, Time asked) {
  status_ = std::move(status);
  reported_ = asked;
  if (const std::string id = status_.cluster; id.size() == 32)
    cluster_ = {std::stoull(id.substr(0, 16), nullptr, 16), std::stoull(id.substr(16), nullptr, 16)};
  clients_.clear();
  for (const answers::Session& entry : status_.sessions) {
    const std::string client = entry.client;
    clients_.insert(client);
    sessions_[client].insert(entry.session);
  }
  const auto& slots = status_.slots;
  const auto& lists = status_.placement_groups();
  const bool is_all_up = !slots.empty() && std::all_of(slots.begin(), slots.end(), is_up);
  if (is_all_up && std::all_of(lists.begin(), lists.end(), is_whole)) all_up_at_ = asked;
}

std::string Monitor::text() const {
  if (reported_ < Time(0)) return " no report yet";
  std::string text;
  for (const answers::Dataserver& slot : status_.slots) {
    text += fmt::format(" data{}: {}{}{}{} left={} {}", slot.slot, slot.state, slot.writable ? "" : " not-writable",
                        slot.no_source ? " no-source" : "", slot.leaving ? " leaving" : "", slot.blocks_left,
                        slot.trouble.value_or(""));
  }
  for (const answers::PlacementGroup& list : status_.placement_groups()) {
    if (is_whole(list)) continue;
    text += fmt::format(" range {}: {} of {} holders are complete, {} wanted", list.range, list.complete.size(),
                        list.holders.size(), list.copies);
  }
  return text;
}

}  // namespace mendfs::sim
