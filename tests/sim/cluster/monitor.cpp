#include "tests/sim/cluster/monitor.h"

#include <fmt/core.h>

#include <algorithm>

#include "block/placement.h"
#include "env/future.h"
#include "rpc/members.h"

namespace mendfs::sim {
namespace {

using namespace std::chrono_literals;

/// A report with more lists is asked for less often.
constexpr std::size_t kListsOfShortReport = 16;

const rpc::Struct& members_of(const rpc::Value& entry) { return *entry.get<rpc::Struct>(); }

bool is_up(const rpc::Value& entry) {
  const rpc::Struct& slot = members_of(entry);
  return rpc::text(slot, "state") == "up" && rpc::flag(slot, "writable") && !rpc::flag(slot, "leaving");
}

bool is_whole(const rpc::Value& entry) {
  const rpc::Struct& list = members_of(entry);
  const std::size_t holders = rpc::list(list, "holders").size();
  return holders == rpc::number(list, "copies") && holders == rpc::list(list, "complete").size();
}

}  // namespace

Task<void> Monitor::watch(Loop& loop, metaserver::MetaServer& server) {
  for (;;) {
    co_await sleep_for(loop, rpc::list(status_, "lists").size() > kListsOfShortReport ? 1000ms : 500ms);
    const Time asked = loop.now();
    Result<rpc::Struct> status = co_await server.status();
    if (status.ok() && asked > reported_) take(std::move(*status), asked);
  }
}

bool Monitor::is_recovered(const std::string& client, Time since) const {
  return reported_ > since && rpc::number(status_, "sizes_pending") == 0 && !clients_.contains(client);
}

std::set<std::string> Monitor::sessions_of(const std::string& client) const {
  const auto found = sessions_.find(client);
  return found == sessions_.end() ? std::set<std::string>() : found->second;
}

std::set<std::uint32_t> Monitor::rings_for_new_files(std::uint64_t copy_count) const {
  std::set<std::uint32_t> rings;
  for (const rpc::Value& entry : rpc::list(status_, "lists")) {
    const rpc::Struct& list = members_of(entry);
    if (rpc::flag(list, "takes_files") && rpc::number(list, "copies") == copy_count)
      rings.insert(ring_index(Range{static_cast<std::uint32_t>(rpc::number(list, "range"))}));
  }
  return rings;
}

bool Monitor::is_drain_short() const { return rpc::number(status_, "drain_space_missing") > 0; }

void Monitor::take(rpc::Struct status, Time asked) {
  status_ = std::move(status);
  reported_ = asked;
  if (const std::string id = rpc::text(status_, "cluster"); id.size() == 32)
    cluster_ = {std::stoull(id.substr(0, 16), nullptr, 16), std::stoull(id.substr(16), nullptr, 16)};
  clients_.clear();
  for (const rpc::Value& entry : rpc::list(status_, "sessions")) {
    const std::string client = rpc::text(members_of(entry), "client");
    clients_.insert(client);
    sessions_[client].insert(rpc::text(members_of(entry), "session"));
  }
  const rpc::Array& slots = rpc::list(status_, "slots");
  const rpc::Array& lists = rpc::list(status_, "lists");
  const bool is_all_up = !slots.empty() && std::all_of(slots.begin(), slots.end(), is_up);
  if (is_all_up && std::all_of(lists.begin(), lists.end(), is_whole)) all_up_at_ = asked;
}

std::string Monitor::text() const {
  if (status_.empty()) return " no report yet";
  std::string text;
  for (const rpc::Value& entry : rpc::list(status_, "slots")) {
    const rpc::Struct& slot = members_of(entry);
    text += fmt::format(" data{}: {}{}{}{} left={} {}", rpc::number(slot, "slot"), rpc::text(slot, "state"),
                        rpc::flag(slot, "writable") ? "" : " not-writable",
                        rpc::flag(slot, "no_source") ? " no-source" : "", rpc::flag(slot, "leaving") ? " leaving" : "",
                        rpc::number(slot, "blocks_left"), rpc::text(slot, "trouble"));
  }
  for (const rpc::Value& entry : rpc::list(status_, "lists")) {
    const rpc::Struct& list = members_of(entry);
    if (is_whole(entry)) continue;
    text +=
        fmt::format(" range {}: {} of {} holders are complete, {} wanted", rpc::number(list, "range"),
                    rpc::list(list, "complete").size(), rpc::list(list, "holders").size(), rpc::number(list, "copies"));
  }
  return text;
}

}  // namespace mendfs::sim
