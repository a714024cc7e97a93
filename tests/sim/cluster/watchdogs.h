// Runs the watchdog of each dataserver. Its thread is a process of its own here, so it cannot tell a dataserver that is
// stopped from one that waits for its disk. It watches a dataserver only until that is killed.
#pragma once

#include <optional>

#include "dataserver/service/disk_wait.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

inline void start_watchdogs(Cluster& cluster, Scope& scope) {
  for (Slot slot = 0; slot < cluster.slot_count(); ++slot) {
    SimLoop& loop = cluster.data(slot).loop();
    const auto describe = [&cluster, slot] {
      return dataserver::disk_wait_of(cluster.store(slot)->superblock(), fmt::format("/disk{}", slot));
    };
    Env& own = cluster.new_client().env();
    scope.spawn(dataserver::watch_loop(&own.loop, &own.network, {&loop, describe, [&loop] { return loop.paused(); }}));
  }
}

}  // namespace mendfs::sim
