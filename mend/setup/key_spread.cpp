#include "mend/setup/key_spread.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/text.h"

namespace mendfs::mend {
namespace {

void name_once(std::vector<std::string>& hosts, const std::string& host) {
  if (std::ranges::count(hosts, host) == 0) hosts.push_back(host);
}

/// "HOST:PID" of "HOST:PID:WHERE". Empty for a session that a metaserver has with itself.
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

KeySpread judge_spread(const KeyLines& key, const std::vector<ServerKeys>& servers,
                       const std::vector<std::string>& clients) {
  const std::string& wanted = key.last().name;
  KeySpread spread;
  std::set<std::string> ready;
  for (const ServerKeys& server : servers) {
    const std::string& host = server.address.host;
    if (!server.report) {
      name_once(spread.silent, host);
      continue;
    }
    const KeyHolder& holder = server.report->server;
    if (key.find(holder.keys.back()) == nullptr) name_once(spread.ahead, host);
    if (!holder.has(wanted)) name_once(spread.lacking, host);
    if (holder.has(wanted) && holder.keys.size() > 1) name_once(spread.holding, host);
    for (const KeyHolder& caller : server.report->callers)
      if (caller.has(wanted)) ready.insert(caller.process);
  }
  for (const std::string& client : clients) {
    const std::string process = process_of_client(client);
    if (!process.empty() && !ready.contains(process)) name_once(spread.mounts, process.substr(0, process.find(':')));
  }
  return spread;
}

}  // namespace mendfs::mend
