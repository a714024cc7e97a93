#include "fuseclient/metrics.h"

#include <algorithm>

#include "base/metrics_text.h"

namespace mendfs::fuse {
namespace {

constexpr const char* kPrefix = "mendfs_mount_";

struct Metric {
  const char* name;
  const char* type;
  const char* help;
  std::uint64_t client::Counters::*member;
};
constexpr Metric kMetrics[] = {
    {"cache_hits_total", "counter", "Names and attributes that were answered from memory.",
     &client::Counters::cache_hits},
    {"cache_misses_total", "counter", "Names and attributes that the metaserver was asked for.",
     &client::Counters::cache_misses},
    {"delegated_locks_total", "counter", "Locks that the mount granted by itself.",
     &client::Counters::locks_granted_here},
    {"recalls_total", "counter", "How often the metaserver asked for a delegation back.", &client::Counters::recalls},
    {"blocks_verified_total", "counter", "Blocks read and found right.", &client::Counters::blocks_verified},
    {"blocks_audited_total", "counter", "Other copies that were compared and found right.",
     &client::Counters::blocks_audited},
    {"blocks_repaired_total", "counter", "Blocks found damaged by reads, and repaired.",
     &client::Counters::blocks_mended},
    {"hedged_reads_total", "counter", "Reads that turned to the other copy, because the first was slow or away.",
     &client::Counters::reads_hedged},
    {"queued_bytes", "gauge", "Bytes that are not yet on all their copies.", &client::Counters::bytes_queued},
};

MetricsText::Labels labels_of(const client::ServerState& server) {
  return {{"server", server.slot ? "dataserver " + std::to_string(*server.slot) : "metaserver"},
          {"address", to_string(server.address)}};
}

}  // namespace

std::string write_metrics(const MountState& mount, const KernelCalls& calls) {
  const std::string prefix = kPrefix;
  MetricsText text;
  text.begin(prefix + "info", "gauge", "Always 1; says which mount this is.");
  text.add(1, {{"mountpoint", mount.mountpoint}});
  text.begin(prefix + "restarts_total", "counter", "How often a new worker has taken over. All other counters begin anew then.");
 text.add(static_cast<double>(mount.crashes), {{"after", "crash"}});
 text.add(static_cast<double>(mount.upgrades), {{"after", "upgrade"}});
 for (const Metric& metric : kMetrics)
    text.tell(prefix + metric.name, metric.type, metric.help, static_cast<double>(mount.client.*metric.member));
  text.begin(
      prefix + "server_up", "gauge",
      "Whether the mount reaches the server. A dataserver that it is not using is 1 if the metaserver reaches it, "
      "and else not listed.");
  for (const client::ServerState& server : mount.servers) text.add(server.is_up, labels_of(server));
  text.begin(prefix + "blocked_ops", "gauge", "What has waited for the server for some seconds.");
  for (const client::ServerState& server : mount.servers) {
    const auto count = std::count_if(mount.blocked.begin(), mount.blocked.end(),
                                     [&](const client::Blocked& blocked) { return blocked.slot == server.slot; });
    text.add(static_cast<double>(count), labels_of(server));
  }
  text.tell(prefix + "waiting_calls", "gauge", "Calls of the kernel without an answer yet.",
            static_cast<double>(calls.waiting_count()));
  text.tell(prefix + "failed_calls_total", "counter", "Calls that ended with EIO or ENOSPC.",
            static_cast<double>(calls.failure_count()));
  text.begin(prefix + "errors_total", "counter", "Calls that ended with an error, as the caller sees it.");
  for (const auto& [names, count] : calls.errors())
    text.add(static_cast<double>(count), {{"call", names.first}, {"error", names.second}});
  text.tell_calls(prefix + "call", calls.times());
  return text.take();
}

}  // namespace mendfs::fuse
