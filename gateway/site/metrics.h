// The state of the filesystem and of the gateway in the text format of Prometheus. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "answers/status_report.h"
#include "base/job_status.h"
#include "client/filesystem.h"
#include "env/clock_sync.h"

namespace mendfs::gateway {

struct GatewayState {
  std::size_t connections = 0;
  std::map<unsigned, std::uint64_t> answers;  // by status
  client::Counters client;
  ClockSync clock;
  std::vector<JobStatus> jobs;
};

/// `status`: an error if the metaserver does not answer.
std::string write_metrics(const Result<answers::StatusReport>& status, const GatewayState& gateway);

}  // namespace mendfs::gateway
