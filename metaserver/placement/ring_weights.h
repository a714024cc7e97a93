// Decides how new files are to be shared among rings, so that the dataservers fill up together. Pure.
#pragma once

#include <vector>

#include "metaserver/namespace/records/pool_commands.h"

namespace mendfs::metaserver {

/// What can be written until no ring has room left.
struct Filling {
  std::vector<double> by_ring;    // bytes of files
  std::vector<double> by_server;  // bytes of copies; never more than its room
  double sum = 0;                 // of `by_ring`
};

/// Returns nearly the most that these rings can take. `room` is indexed by slot.
Filling fill_rings(const std::vector<const Columns*>& rings, const std::vector<double>& room);

}  // namespace mendfs::metaserver
