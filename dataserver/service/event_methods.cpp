#include "dataserver/service/event_methods.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "answers/events.h"
#include "dataserver/service/block_values.h"
#include "env/future.h"
#include "rpc/answer.h"
#include "rpc/call_counts.h"

namespace mendfs::dataserver {
namespace {

constexpr const char* kFile = "events";
constexpr std::size_t kFileSizeMax = 1u << 20;
constexpr auto kKeepEvery = std::chrono::seconds(1);

answers::DamageEvent describe_event(const replication::DamageEvent& event) {
  answers::DamageEvent members;
  members.number = event.number;
  members.found_ns = event.found;
  members.seconds = static_cast<double>(event.duration) / 1e9;
  members.found_by = event.finder.how;
  if (!event.finder.session.is_zero()) members.session = to_string(event.finder.session);
  members.place = {event.inode, event.first, event.count};
  members.what = event.what;
  members.mended = event.source.has_value();
  members.source = event.source;
  return members;
}

}  // namespace

void EventMethods::start() {
  const Result<std::string> kept = read_small_file(env_.disk, kFile, kFileSizeMax);
  if (kept) replica_.events().load(*kept);
  scope_.spawn(keep());
}

Task<void> EventMethods::keep() {
  std::uint64_t kept = replica_.events().last_number();
  for (;;) {
    co_await sleep_for(env_.loop, kKeepEvery);
    const std::uint64_t now = replica_.events().last_number();
    if (now == kept) continue;
    // Without it the next start knows less, and nothing else happens.
    const Result<void> written = co_await replace_file(env_.disk, kFile, replica_.events().save());
    if (written) kept = now;
  }
}

void EventMethods::add_methods(rpc::MethodTable& table) {
  table.add({"events.list", "A:,A:s,A:i,A:si,A:ii",
             "events.list([after number [, count]]): damage that this dataserver found in its copies, the newest 1000 "
             "events at most: found_ns, found_by (read: a client of this session, scrub, rebuild, write, tool), "
             "inode, first block, how many blocks, what (damaged, missing, old; emptied: all of the store), `mended`, "
             "the source of the good copy, "
             "seconds until then. Example: events.list() -> [{'number': '1785', 'inode': '1099511627777', 'first': 3, "
             "'blocks': 1, 'what': 'damaged', 'mended': True, 'source': 2, ...}]",
             [this](std::vector<rpc::Value> parameters) { return list(std::move(parameters)); }, Rights::Status});
  table.add({"node.calls", "S:",
             "Requests for blocks since the start, by their kinds, as system.calls tells of methods; and their bytes.",
             [this](std::vector<rpc::Value>) { return calls(); }, Rights::Status});
}

Task<Result<rpc::Value>> EventMethods::list(std::vector<rpc::Value> parameters) const {
  MENDFS_CO_TRY(const std::uint64_t after, integer_or(parameters, 0, "after number", 0));
  MENDFS_CO_TRY(const std::uint64_t count, integer_or(parameters, 1, "count", replication::DamageLog::kCountMax));
  std::vector<answers::DamageEvent> listed;
  const auto count_max = std::min<std::uint64_t>(count, replication::DamageLog::kCountMax);
  for (const replication::DamageEvent& event : replica_.events().after(after, count_max))
    listed.emplace_back(describe_event(event));
  co_return rpc::to_value(listed);
}

Task<Result<rpc::Value>> EventMethods::calls() const { co_return rpc::describe_calls(calls_); }

}  // namespace mendfs::dataserver
