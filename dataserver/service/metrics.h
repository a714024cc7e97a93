// What a dataserver tells at /metrics. Pure.
#pragma once

#include <string>
#include <vector>

#include "answers/dataserver_status.h"
#include "base/call_times.h"
#include "base/job_status.h"
#include "env/loop.h"

namespace mendfs::dataserver {

/// `status`: as node.status tells it. `scrub_age`: since all was read.
std::string write_metrics(const answers::DataserverStatus& status, const CallTable& calls, Duration scrub_age,
                          Duration scrub_every, const std::vector<JobStatus>& jobs);

}  // namespace mendfs::dataserver
