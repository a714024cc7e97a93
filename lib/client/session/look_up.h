// Whether this machine knows the names of the dataservers, asked before a mount begins. Loop thread only.
#pragma once

#include "base/error.h"
#include "env/network.h"
#include "env/task.h"
#include "protocol/meta/session.h"

namespace mendfs::client {

/// Unavailable, with what to do: a dataserver that the metaserver reaches, and whose name this machine does not know,
/// would never answer.
Task<Result<void>> look_up_all(Network& network, protocol::RingInfo ring, Time deadline);

}  // namespace mendfs::client
