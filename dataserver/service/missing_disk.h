// Tells a machine that has booted without its data disk from a directory that was emptied. The directory is empty in
// both cases, so it is the metadata that remembers where the disk was mounted. Pure.
#pragma once

#include <string>

#include "base/error.h"
#include "block/location.h"
#include "protocol/control/control.h"

namespace mendfs::dataserver {

struct StorePlace {
  Location location;
  std::string directory;  // absolute, without links
  bool allows_unmounted = false;
  std::string unit = {};  // of systemd; empty: none
};

/// Fails with Refused, and says how to go on, if the store of `generation` would take the place of one on a disk that
/// is not mounted.
Result<void> check_mounted(const StorePlace& place, const Generation& generation,
                           const protocol::HeartbeatRequest& request);

}  // namespace mendfs::dataserver
