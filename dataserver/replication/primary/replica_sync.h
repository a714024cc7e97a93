// ReplicaSync: makes what has been written durable on all replicas, this server's own among them. Loop thread only.
#pragma once

#include <cstdint>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"

namespace mendfs::replication {

class ReplicaSync {
 public:
  using Positions = std::vector<protocol::HolderPosition>;

  /// `node` outlives it.
  explicit ReplicaSync(Node& node) : node_(node) {}

  /// Syncs what lies before these positions. Returns up to where each replica is durable now.
  Task<Result<Positions>> sync(Positions positions);
  /// Syncs all that this server and `others` have.
  Task<Result<Positions>> sync_all(const std::vector<Slot>& others);

 private:
  Task<Result<protocol::HolderPosition>> sync_one(Slot slot, std::uint64_t position);

  Node& node_;
};

}  // namespace mendfs::replication
