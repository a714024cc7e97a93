#include "mend/setup/key_spread.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/text.h"
#include "env/addresses.h"

namespace mendfs::mend {
namespace {

void name_once(std::vector<std::string>& hosts, const std::string& host) {
  if (!std::ranges::contains(hosts, host)) hosts.push_back(host);
}

/// Returns the "HOST:PID" of "HOST:PID:WHERE", or an empty text for a session that a metaserver has with itself.
std::string process_of_client(const std::string& client) {
  const std::size_t first = client.find(':');
  const std::size_t second = first == std::string::npos ? first : client.find(':', first + 1);
  return second == std::string::npos ? "" : client.substr(0, second);
}

}  // namespace

std::string KeySpread::who_lacks() const {
  std::vector<std::string> named;
  std::set<std::string> seen;
  const auto add = [&](const std::vector<std::string>& hosts, const char* why) {
    for (const std::string& host : hosts)
      if (seen.insert(host).second) named.push_back(as_one_line(host) + why);
  };
  add(lacking, "");
  add(silent, " (a server does not answer)");
  add(mounts, " (a mount or gateway)");
  return fmt::format("{}", fmt::join(named, ", "));
}

std::vector<std::string> KeySpread::unconfirmed(const std::vector<Address>& servers) const {
  std::vector<std::string> hosts;
  for (const Address& server : servers)
    if (!std::ranges::contains(ended, server)) name_once(hosts, server.host);
  return hosts;
}

KeySpread judge_spread(const KeyLines& key, const std::vector<ServerKeys>& servers,
                       const std::vector<std::string>& clients) {
  const std::string& wanted = key.last().name;
  KeySpread spread;
  std::set<std::string> callers;
  for (const ServerKeys& server : servers) {
    const std::string& host = server.address.host;
    if (!server.report) {
      name_once(spread.silent, host);
      continue;
    }
    const KeyHolder& holder = server.report->server;
    if (key.find(holder.keys.back()) == nullptr) name_once(spread.ahead, host);
    if (holder.has(wanted)) spread.ready.push_back(server.address);
    if (!holder.has(wanted)) name_once(spread.lacking, host);
    if (holder.has(wanted) && holder.keys.size() > 1) name_once(spread.holding, host);
    if (holder.has(wanted) && holder.keys.size() == 1) spread.ended.push_back(server.address);
    for (const KeyHolder& caller : server.report->callers)
      if (caller.has(wanted)) callers.insert(caller.process);
  }
  for (const std::string& client : clients) {
    const std::string process = process_of_client(client);
    if (!process.empty() && !callers.contains(process)) name_once(spread.mounts, process.substr(0, process.find(':')));
  }
  return spread;
}

Result<void> check_begin(const KeySpread& spread, bool is_forced) {
  // --force overrides this, because whoever has stolen the key can add a server that claims to be ahead.
  if (spread.ahead.empty() || is_forced) return {};
  return Error{ErrorCode::Refused,
               fmt::format("{} has a key that this host lacks: type mend token there, and mend join TOKEN here. If you "
                           "do not trust that host, shut it out: mend key rotate --force, and later --finish --force",
                           as_one_line(spread.ahead.front()))};
}

Result<void> check_finish(const KeySpread& spread, const ClusterView& view, bool has_new, bool is_forced) {
  MENDFS_TRY_VOID(check_begin(spread, is_forced && has_new));
  if (!has_new && !is_forced && !spread.silent.empty())
    return Error{ErrorCode::Refused,
                 fmt::format("a server on {} does not answer, and may still accept an old key. Start it, and type this "
                             "again. If it is shut out or gone, add --force",
                             fmt::join(spread.silent, ", "))};
  if (!has_new) return {};
  if (const std::string lacking = spread.who_lacks(); !lacking.empty() && !is_forced)
    return Error{ErrorCode::Refused,
                 fmt::format("these may lack the new key: {}. Type mend join TOKEN there (mend token makes one), or "
                             "shut them out with --force",
                             lacking)};
  std::size_t voter_count = 0;
  std::vector<Address> left_out;
  for (const ClusterView::Metaserver& member : view.members) {
    if (!member.votes) continue;
    ++voter_count;
    if (!std::ranges::contains(spread.ready, member.address)) left_out.push_back(member.address);
  }
  // Making a token and joining both need a leader, so nobody could be let in again.
  if (2 * left_out.size() < voter_count) return {};
  return Error{ErrorCode::Refused,
               fmt::format("no metaserver could lead, even with --force: more than half of them need the new key, and "
                           "these may lack it: {}. Type mend join TOKEN there first (mend token makes one)",
                           to_string(left_out))};
}

}  // namespace mendfs::mend
