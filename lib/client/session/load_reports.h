// Tells the leader what a LoadMeter has counted. Loop thread only.
#pragma once

#include "client/base/load_meter.h"
#include "client/session/meta_client.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

/// Never ends. Requires: the session is open.
Task<void> keep_reporting_load(Loop& loop, MetaClient& meta, LoadMeter& meter);

}  // namespace mendfs::client
