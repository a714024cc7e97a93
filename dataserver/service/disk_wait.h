// How a dataserver says that it waits for its disk, while that keeps it from answering heartbeats.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "dataserver/store/format/superblock.h"
#include "env/loop.h"
#include "env/network.h"
#include "env/task.h"

namespace mendfs::dataserver {

/// It refers to nothing, so another thread can keep it.
struct DiskWait {
  std::vector<Address> metaservers;
  std::string cluster;
  Slot slot = 0;
  std::string sentence;
};

std::string disk_wait_sentence(const std::string& directory);
/// Returns nothing if the store belongs to no filesystem yet.
std::optional<DiskWait> disk_wait_of(const store::Superblock& superblock, const std::string& directory);

struct WatchedLoop {
  Loop* loop = nullptr;
  std::function<std::optional<DiskWait>()> describe;  // runs on the watched loop
  std::function<bool()> is_in_disk_sleep;             // runs on the watcher's loop
};
/// Tells the metaservers whenever a disk holds up the watched loop. It never ends. `own` and `network` are of another
/// thread, and the two loops share nothing but what they post to each other.
Task<void> watch_loop(Loop* own, Network* network, WatchedLoop watched);

}  // namespace mendfs::dataserver
