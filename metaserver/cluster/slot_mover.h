// The addresses of the ring's dataservers change: one of them says that it is elsewhere, or somebody has moved it. Loop
// thread only.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_move.h"

namespace mendfs::metaserver {

class SlotMover {
 public:
  SlotMover(Leading& leading, Heartbeats& heartbeats) : leading_(leading), heartbeats_(heartbeats) {}

  /// A dataserver says that it is at this address, host:port: it is called there from now on if its store proves that
  /// it is one of the ring. NotFound: it is none of ours. This also works while the metaserver waits for the
  /// dataservers.
  Task<Result<void>> announced(std::string address);
  /// Somebody says so. The new dataserver must answer already.
  Task<Result<void>> move(Slot slot, std::string address);
  /// Where dataservers have announced themselves. Old metadata may know neither them nor their stores.
  std::vector<std::string> announced_addresses() const;

 private:
  Task<SlotView> look_at(Slot slot, std::string address);
  Task<Result<void>> move(SlotMove move, protocol::ReserveReply found);
  Task<Result<protocol::ReserveReply>> ask(std::string address);

  Leading& leading_;
  Heartbeats& heartbeats_;
  std::map<Slot, std::string> announced_;
};

}  // namespace mendfs::metaserver
