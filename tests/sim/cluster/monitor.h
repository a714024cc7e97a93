// Keeps what the metaserver that leads says in ring.status, several times a second. It asks within the metaserver's
// process: as XML over the network, these reports would be a quarter of what a run costs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "answers/cluster_status.h"
#include "block/types.h"
#include "env/loop.h"
#include "env/task.h"
#include "metaserver/service/meta_server.h"

namespace mendfs::sim {

class Monitor {
 public:
  /// Never ends. To be run in the process of each metaserver.
  Task<void> watch(Loop& loop, metaserver::MetaServer& server);

  /// When the last report came in which every dataserver was up, complete and
  /// writable; the report may be as old as a heartbeat.
  std::optional<Time> all_up_at() const { return all_up_at_; }
  ClusterId cluster() const { return cluster_; }
  /// Whether a report that was asked for after `since` has no session of this client, and no size that is still to be
  /// found for one that has ended.
  bool is_recovered(const std::string& client, Time since) const;
  /// All sessions of this client that any report has named.
  std::set<std::string> sessions_of(const std::string& client) const;
  /// The indexes of the rings in which new files with so many copies are made.
  std::set<std::uint32_t> rings_for_new_files(std::uint64_t copy_count) const;
  /// The last report says that a drain waits for so many bytes, rounded up to a MiB.
  std::uint64_t drain_space_missing() const;
  /// The last report, for messages.
  std::string text() const;

 private:
  void take(answers::ClusterStatus status, Time asked);

  answers::ClusterStatus status_;
  std::optional<Time> all_up_at_;
  Time reported_{-1};  // when the last report was asked for
  std::set<std::string> clients_;
  std::map<std::string, std::set<std::string>> sessions_;  // by client
  ClusterId cluster_;
};

}  // namespace mendfs::sim
