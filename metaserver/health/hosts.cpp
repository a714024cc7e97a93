#include "metaserver/health/hosts.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kMachineIdShown = 8;
constexpr std::size_t kHostsNamedMax = 5;

/// Where the copies of all ranges are. A dataserver whose host is not known counts as a host of its own.
struct CopySpread {
  std::set<std::string> hosts;    // of dataservers that stay
  std::size_t sharing_count = 0;  // of ranges
  std::set<std::string> shared;   // the hosts that have two copies of these
  bool has_more_copies_than_hosts = false;
  bool has_only_volatile_copies = false;

  explicit CopySpread(const Health& health) {
    std::map<Slot, const Health::Dataserver*> servers;
    for (const Health::Dataserver& server : health.dataservers) {
      servers[server.slot] = &server;
      if (!server.host.empty() && !server.is_leaving) hosts.insert(server.host);
    }
    for (const Health::Copies& range : health.ranges) {
      std::vector<const Health::Dataserver*> holders;
      for (const Slot slot : range.holders)
        if (const auto server = servers.find(slot); server != servers.end()) holders.push_back(server->second);
      add(holders, range.wanted);
    }
  }

  void add(const std::vector<const Health::Dataserver*>& holders, std::size_t wanted) {
    std::set<std::string> seen;
    std::vector<std::string> doubled;
    for (const Health::Dataserver* server : holders)
      if (!server->host.empty() && !seen.insert(server->host).second) doubled.push_back(server->host);
    // While a copy moves there is one holder more than wanted.
    const std::size_t host_count = holders.size() - doubled.size();
    if (host_count < std::min({wanted, holders.size(), hosts.size()})) {
      ++sharing_count;
      shared.insert(doubled.begin(), doubled.end());
    }
    has_more_copies_than_hosts |= !doubled.empty() && wanted > hosts.size();
    has_only_volatile_copies |= !holders.empty() && std::ranges::all_of(holders, &Health::Dataserver::is_volatile);
  }
};

std::string some_hosts(const std::set<std::string>& hosts) {
  std::vector<std::string> named(hosts.begin(), hosts.end());
  if (named.size() > kHostsNamedMax) {
    named.resize(kHostsNamedMax);
    named.push_back(fmt::format("and {} more", hosts.size() - kHostsNamedMax));
  }
  return fmt::format("{}", fmt::join(named, ", "));
}

/// Returns the hosts that share a running kernel with another host.
std::set<std::string> hosts_with_one_boot(const Health& health) {
  std::map<std::string, std::set<std::string>> by_boot;
  for (const Health::Dataserver& server : health.dataservers)
    if (!server.boot.empty() && !server.host.empty()) by_boot[server.boot].insert(server.host);
  std::set<std::string> found;
  for (const auto& [boot, hosts] : by_boot)
    if (hosts.size() > 1) found.insert(hosts.begin(), hosts.end());
  return found;
}

/// Returns the host that has more than half of the dataservers, if it is one of several. Without it no metaserver can
/// begin to lead.
std::string host_with_most_dataservers(const Health& health) {
  std::map<std::string, std::size_t> counts;
  for (const Health::Dataserver& server : health.dataservers) ++counts[server.host];
  for (const auto& [host, count] : counts)
    if (counts.size() > 1 && 2 * count > health.dataservers.size()) return host;
  return "";
}

}  // namespace

std::vector<std::string> host_names(const std::vector<Location>& locations) {
  std::map<std::string, std::set<std::string>> machines;
  for (const Location& location : locations) machines[location.host].insert(location.machine);
  std::vector<std::string> names;
  names.reserve(locations.size());
  for (const Location& location : locations) {
    const std::set<std::string>& namesakes = machines[location.host];
    const std::string brief = location.machine.substr(0, kMachineIdShown);
    const auto alike = std::ranges::count_if(namesakes, [&](const std::string& id) { return id.starts_with(brief); });
    const bool is_clear = location.host.empty() || namesakes.size() == 1;
    names.push_back(is_clear ? location.host : location.host + "/" + (alike > 1 ? location.machine : brief));
  }
  return names;
}

std::vector<std::string> host_names(const RingState& ring) {
  std::vector<Location> locations(ring.slots.size());
  for (Slot slot = 0; slot < ring.slots.size(); ++slot)
    if (!ring.cluster.addresses[slot].empty()) locations[slot] = ring.slots[slot].location;
  return host_names(locations);
}

std::uint64_t count_named(const std::vector<std::string>& hosts) {
  std::set<std::string> different(hosts.begin(), hosts.end());
  different.erase("");
  return different.size();
}

std::size_t count_sharing_a_host(const Health& health) { return CopySpread(health).sharing_count; }

std::vector<Finding> judge_hosts(const Health& health) {
  using enum Finding::Level;
  const CopySpread spread(health);
  std::vector<Finding> found;
  if (spread.sharing_count > 0)
    found.push_back({Warn, "copies", "Copies of some blocks share a host",
                     fmt::format("They fail together with it ({}). They move to other hosts in the background, as far "
                                 "as those have space. If this stays, add a disk to another host.",
                                 some_hosts(spread.shared))});
  if (spread.has_more_copies_than_hosts && spread.hosts.size() == 1)
    found.push_back({Note, "copies", fmt::format("All dataservers are on one host, {}", *spread.hosts.begin()),
                     "While it is down, no file can be read."});
  else if (spread.has_more_copies_than_hosts)
    found.push_back({Note, "copies", "Some folders have more copies than there are hosts",
                     fmt::format("With {} hosts, one failure can take several copies. `mend set FOLDER` says what a "
                                 "folder survives.",
                                 spread.hosts.size())});
  if (const std::string host = host_with_most_dataservers(health); !host.empty() && health.metaservers.size() > 1)
    found.push_back({Note, "metaservers", fmt::format("Host {} has more than half of the dataservers", host),
                     "While it is down, no other metaserver can take over. Add disks to the other hosts."});
  if (spread.has_only_volatile_copies) {
    const bool are_all = std::ranges::all_of(health.dataservers, &Health::Dataserver::is_volatile);
    found.push_back({are_all ? Note : Warn, "copies", "Some blocks are only in volatile stores",
                     "They are lost if these stores restart together. Add a dataserver with a disk, or make space on "
                     "one."});
  }
  if (const std::set<std::string> hosts = hosts_with_one_boot(health); !hosts.empty())
    found.push_back({Note, "dataservers", "Several hosts run on one machine",
                     fmt::format("They have the same boot id ({}), so they fail together. Give the dataservers of one "
                                 "machine the same --host.",
                                 some_hosts(hosts))});
  return found;
}

}  // namespace mendfs::metaserver
