// Dataservers come and go because somebody wants it. Loop thread only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/heartbeats.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/placement/pool_keeper.h"

namespace mendfs::metaserver {

class ServerKeeper {
 public:
  /// `copies_mutex`: held by whoever compares the copies of files with the number of dataservers, until what follows is
  /// logged.
  ServerKeeper(Leading& leading, const RestoreGate& gate, Heartbeats& heartbeats, PoolKeeper& pools,
               Mutex& copies_mutex, const PlanOptions& options)
      : leading_(leading),
        gate_(gate),
        heartbeats_(heartbeats),
        pools_(pools),
        copies_mutex_(copies_mutex),
        options_(options) {}

  /// The dataserver at this address, host:port, joins: new files use it from now on.
  Task<Result<Slot>> add(std::string address);
  /// Others get what these hold; then they leave. Nobody waits for one that is away now. All or none: Refused if the
  /// others lack the space, unless all of these are offline and files wait for them (see unblocks_files()).
  Task<Result<void>> drain(std::vector<Slot> slots);
  /// They stay, with what they hold still. Copies that were begun in place of theirs are given up.
  Task<Result<void>> keep(std::vector<Slot> slots);
  /// The dataserver at this address joins and gets all that `slot` holds.
  Task<Result<Slot>> replace(Slot slot, std::string address);

 private:
  Task<Result<Slot>> join(std::string address, std::optional<Slot> joined_before);
  Task<Result<Slot>> admit(std::string address);
  Task<Result<void>> limit_copies(std::uint32_t server_count);
  Task<void> until_all_called(std::vector<Slot> slots);
  Result<void> check_space(const SetManyLeaving& command);
  Task<Result<void>> log(Command::Body command);
  Result<RingState> state();
  Result<RingState> state_with(const std::vector<Slot>& slots);

  Leading& leading_;
  const RestoreGate& gate_;
  Heartbeats& heartbeats_;
  PoolKeeper& pools_;
  Mutex& copies_mutex_;
  const PlanOptions options_;
};

}  // namespace mendfs::metaserver
