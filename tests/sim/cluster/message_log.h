// The messages of the block protocol as lines of text, for whoever wants to know why a seed fails:
//
//   8.615569 data2  > data1  #7 List {lists=1:10 range=1 above={term=1:6 count=8} run_count_max=1024}
//
// Fields that are zero or empty are left out, and so are digests. Inodes, terms and lists appear as epoch:count.
#pragma once

#include "env/network.h"
#include "tests/sim/world/world.h"

namespace mendfs::sim {

/// To standard error, as the programs' logs. Not pings and hellos, nor what metaservers send each other.
void log_message(SimWorld& world, ProcessId from, ProcessId to, const Frame& frame);

}  // namespace mendfs::sim
