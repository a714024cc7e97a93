#include "dataserver/service/metrics.h"

#include <chrono>

#include "base/metrics_text.h"

namespace mendfs::dataserver {
namespace {

using answers::DataserverStatus;

/// A number of node.status.
struct Metric {
  const char* name;
  const char* type;
  const char* help;
  std::uint64_t DataserverStatus::* member;
};
constexpr Metric kMetrics[] = {
    {"blocks", "gauge", "Blocks stored, all copies.", &DataserverStatus::blocks},
    {"corrupt_blocks_detected_total", "counter", "Blocks found damaged, missing or old.",
     &DataserverStatus::blocks_found_damaged},
    {"corrupt_blocks_repaired_total", "counter", "Blocks repaired from another copy.",
     &DataserverStatus::blocks_mended},
    {"corrupt_blocks_unrepairable_total", "counter",
     "Damaged blocks of which no good copy could be had when they were "
     "found.",
     &DataserverStatus::blocks_not_mended},
    {"blocked_ops", "gauge", "Writes that wait for another dataserver.", &DataserverStatus::writes_blocked},
    {"free_bytes", "gauge", "Free disk space.", &DataserverStatus::free_bytes},
    {"size_bytes", "gauge", "Disk space in all.", &DataserverStatus::total_bytes},
    {"disk_requests_total", "counter", "Reads and syncs that took the disk a millisecond or more.",
     &DataserverStatus::disk_requests},
};

}  // namespace

std::string write_metrics(const answers::DataserverStatus& status, const CallTable& calls, Duration scrub_age,
                          Duration scrub_every, const std::vector<JobStatus>& jobs) {
  const std::string prefix = "mendfs_dataserver_";
  MetricsText text;
  for (const Metric& metric : kMetrics)
    text.tell(prefix + metric.name, metric.type, metric.help, static_cast<double>(status.*metric.member));
  std::uint64_t left = 0;
  for (const answers::RebuildProgress& range : status.ranges) left += range.blocks_left;
  text.tell(prefix + "rebuild_blocks_left", "gauge", "Blocks that are still to be fetched from other dataservers.",
            static_cast<double>(left));
  text.tell(prefix + "disk_busy_seconds_total", "counter", "Time that the disk took for reads and syncs.",
            status.disk_busy_seconds);
  text.tell(prefix + "disk_waiting_seconds", "gauge", "Age of the oldest read or sync that has not ended.",
            status.disk_waiting_seconds);
  text.tell(prefix + "takes_writes", "gauge", "Whether it takes writes.", status.takes_writes);
  text.tell(prefix + "scrub_age_seconds", "gauge", "Time since all blocks were read and checked, or since the start.",
            std::chrono::duration<double>(scrub_age).count());
  text.tell(prefix + "scrub_every_seconds", "gauge", "Time from the end of one scrub to the start of the next.",
            std::chrono::duration<double>(scrub_every).count());
  text.tell_jobs(prefix, jobs);
  text.tell_calls(prefix + "call", calls);
  return text.take();
}

}  // namespace mendfs::dataserver
