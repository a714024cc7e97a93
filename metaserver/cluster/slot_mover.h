// The addresses of the ring's dataservers change: one of them says that it is elsewhere, or somebody has moved it. Loop
// thread only.
#pragma once

#include <string>

#include "env/task.h"
#include "metaserver/cluster/ring_keeper.h"
#include "metaserver/cluster/slot_move.h"
#include "metaserver/commit/core.h"

namespace mendfs::metaserver {

class SlotMover {
 public:
  SlotMover(Core& core, RingKeeper& ring) : core_(core), ring_(ring) {}

  /// A dataserver says that it is at this address, host:port: it is called there from now on if its store proves that
  /// it is one of the ring. NotFound: it is none of ours.
  Task<Result<void>> announced(std::string address);
  /// Somebody says so. The new dataserver must answer already.
  Task<Result<void>> move(Slot slot, std::string address);

 private:
  Task<Result<void>> move(SlotMove move, protocol::ReserveReply found);
  Task<Result<protocol::ReserveReply>> ask(std::string address);

  Core& core_;
  RingKeeper& ring_;
};

}  // namespace mendfs::metaserver
