// Asks time servers. Loop thread only.
#pragma once

#include "base/error.h"
#include "env/network.h"
#include "env/posix/system/posix_loop.h"
#include "env/task.h"

namespace mendfs {

/// How far the clock of a time server (SNTP) is ahead of ours, in nanoseconds. Unavailable: no answer by the deadline.
Task<Result<WallTime>> ask_time_server(PosixLoop& loop, Address server, Time deadline);

}  // namespace mendfs
