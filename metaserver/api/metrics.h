// What the metaserver tells at /metrics. Pure.
#pragma once

#include <string>

#include "base/call_times.h"
#include "base/error.h"
#include "env/network.h"
#include "rpc/value.h"

namespace mendfs::metaserver {

/// `status`: as ring.health tells it.
std::string write_metrics(const rpc::Struct& status, const CallTable& calls);

/// `status`: the XML that answers ring.health; an error: this metaserver does not lead.
HttpReply metrics_reply(const Result<std::string>& status, const CallTable& calls);

}  // namespace mendfs::metaserver
