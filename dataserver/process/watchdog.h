// A thread that speaks for the dataserver while its disk holds up its loop.
//
// The loop appends to files, and opens and renames them. That is quick until the filesystem makes it wait for a slow or
// hanging disk. The leader could not tell such a dataserver from a dead one, and would not name the disk.
#pragma once

#include <memory>

#include "dataserver/process/data_process.h"
#include "env/posix/posix_world.h"

namespace mendfs::dataserver {

class Watchdog {
 public:
  /// The world's loop must run on the process's first thread, and not after this is destroyed.
  Watchdog(PosixWorld& world, DataProcess& process);
  ~Watchdog();
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;

 private:
  class Thread;
  std::unique_ptr<Thread> thread_;
};

}  // namespace mendfs::dataserver
