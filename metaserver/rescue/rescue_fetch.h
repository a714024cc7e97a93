// Makes a store of a dataserver's rescue copy: imports its export, and applies its log. Loop thread only.
#pragma once

#include <cstdint>
#include <string>

#include "env/env.h"
#include "env/task.h"
#include "protocol/control/rescue.h"

namespace mendfs::metaserver {

struct OfferedCopy {
  Address dataserver;
  protocol::RescueCopy copy;
};

struct Fetched {
  protocol::ChangeMark end;  // without its `start`
  bool is_at_limit = false;  // the next change came after `until`
};

/// The new store `store` has the copy's changes, on the device, up to damage in its log or the first one after `until`.
/// Corruption: nothing of this copy can be used.
Task<Result<Fetched>> fetch_rescue_copy(Env& env, OfferedCopy offer, ClusterId cluster, WallTime until,
                                        std::string store);

}  // namespace mendfs::metaserver
