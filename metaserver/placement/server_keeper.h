// Dataservers come and go because somebody wants it. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/env.h"
#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

/// Those that new rings are made of.
std::vector<Slot> servers_for_new_rings(const RingState& ring);

class ServerKeeper {
 public:
  /// `copies_mutex`: held by whoever compares the copies of files with the number of dataservers, until what follows is
  /// logged.
  ServerKeeper(Env& env, Namespace& names, Submitter& submitter, ClusterMap& map, Heartbeats& heartbeats,
               Mutex& copies_mutex)
      : env_(env),
        names_(names),
        submitter_(submitter),
        map_(map),
        heartbeats_(heartbeats),
        copies_mutex_(copies_mutex) {}

  /// The dataserver at this address, host:port, joins: new files use it from now on.
  Task<Result<Slot>> add(std::string address);
  /// Others get what this one holds; then it leaves. If it is away now, nobody waits for it.
  Task<Result<void>> drain(Slot slot);
  /// It stays, with what it holds still.
  Task<Result<void>> keep(Slot slot);
  /// The dataserver at this address joins and gets all that `slot` holds.
  Task<Result<Slot>> replace(Slot slot, std::string address);

 private:
  Task<Result<Slot>> join(std::string address);
  Task<Result<Slot>> admit(std::string address);
  Result<Slot> find_unused(const std::string& address);
  Task<Result<void>> renew_rings();
  Task<Result<void>> limit_copies(std::uint32_t server_count);
  Task<Result<void>> set_leaving(SetLeaving command);
  Result<RingState> state();
  Result<RingState> state_with(Slot slot);

  Env& env_;
  Namespace& names_;
  Submitter& submitter_;
  ClusterMap& map_;
  Heartbeats& heartbeats_;
  Mutex& copies_mutex_;
};

}  // namespace mendfs::metaserver
