// Asks the metaserver that leads for its ring.status again and again, as an
// operator would.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "block/types.h"
#include "env/env.h"
#include "env/task.h"
#include "protocol/meta/metaservers.h"
#include "rpc/value.h"

namespace mendfs::sim {

class Monitor {
 public:
  Monitor(Env& env, std::vector<Address> metaservers);
  Monitor(const Monitor&) = delete;
  Monitor& operator=(const Monitor&) = delete;

  /// When the last report came in which every dataserver was up, complete and
  /// writable; the report may be as old as a heartbeat.
  std::optional<Time> all_up_at() const { return all_up_at_; }
  ClusterId cluster() const { return cluster_; }
  /// Whether a report that was asked for after `since` has no session of this client, and no size that is still to be
  /// found for one that has ended.
  bool is_recovered(const std::string& client, Time since) const;
  /// All sessions of this client that any report has named.
  std::set<std::string> sessions_of(const std::string& client) const;
  /// The last report, for messages.
  const std::string& text() const { return text_; }

 private:
  static Task<void> watch(Monitor* self);
  void take(const rpc::Value& status, Time asked);

  Env& env_;
  protocol::Metaservers metaservers_;
  std::optional<Time> all_up_at_;
  Time reported_{-1};  // when the last report was asked for
  std::set<std::string> clients_;
  std::map<std::string, std::set<std::string>> sessions_;  // by client
  bool sizes_pending_ = false;
  ClusterId cluster_;
  std::string text_ = "no report yet";
  Scope scope_;
};

}  // namespace mendfs::sim
