// What the metaserver tells at /metrics. Pure.
#pragma once

#include <string>

#include "answers/cluster_status.h"
#include "base/call_times.h"
#include "base/error.h"
#include "env/network.h"

namespace mendfs::metaserver {

/// `status`: as ring.health tells it.
std::string write_metrics(const answers::ClusterStatus& status, const CallTable& calls);

/// `status`: the XML that answers ring.health; an error: this metaserver does not lead.
HttpReply metrics_reply(const Result<std::string>& status, const CallTable& calls);

/// `events`: the XML of the answer to mount.events. Empty if there is none.
std::string mount_metrics(const Result<std::string>& events);

}  // namespace mendfs::metaserver
