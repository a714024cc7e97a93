// Brings metadata that is older than the data up to date: after the restore of a checkpoint, in a group that was
// recovered, or when a person accepts an old directory. Loop thread only.
#pragma once

#include <functional>
#include <string>

#include "env/future.h"
#include "env/mutex.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/cluster/slot_mover.h"
#include "metaserver/placement/pool_keeper.h"
#include "metaserver/recovery/leadership.h"

namespace mendfs::metaserver {

class Restorer {
 public:
  /// This callback is told what the restore waits for, as a part of a sentence.
  using Waiting = std::function<void(std::string)>;
  Restorer(Leading& leading, SlotCalls& calls, const SlotMover& slot_mover, Leadership& leadership, PoolKeeper& pools,
           Mutex& copies_mutex)
      : leading_(leading),
        calls_(calls),
        slot_mover_(slot_mover),
        leadership_(leadership),
        pools_(pools),
        copies_mutex_(copies_mutex) {}

  /// Call it before clients are served, in a start that Member::restored_over() marks. `place` is Incarnation::place.
  Task<Result<void>> restore(std::string place, Waiting waiting);
  /// Clients may read while this runs. Half of the dataservers are enough. It goes on if the caller leaves.
  Task<Result<void>> accept_old_metadata();

 private:
  Task<void> answer_when_accepted(Promise<Result<void>> answer);
  Task<Result<void>> accept();
  Task<Result<void>> take_newer_data(Waiting waiting);
  Task<Result<void>> replace_ended_pools();
  Task<Result<void>> until_all_are_called();

  Leading& leading_;
  SlotCalls& calls_;
  const SlotMover& slot_mover_;
  Leadership& leadership_;
  PoolKeeper& pools_;
  Mutex& copies_mutex_;
  bool is_accepting_ = false;
  Scope scope_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs::metaserver
