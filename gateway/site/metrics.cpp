#include "gateway/site/metrics.h"

#include "base/metrics_text.h"
#include "gateway/site/backend.h"

namespace mendfs::gateway {
namespace {

void write_servers(const std::vector<answers::Dataserver>& slots, MetricsText& text) {
  const auto labels_of = [](const answers::Dataserver& server) {
    return MetricsText::Labels{{"node_id", node_name(server.slot)}, {"address", server.address}};
  };
  text.begin("mendfs_dataserver_up", "gauge", "Whether the dataserver answers.");
  for (const answers::Dataserver& slot : slots) text.add(slot.is_active(), labels_of(slot));
  text.begin("mendfs_gateway_clock_offset_seconds", "gauge",
             "How far the dataserver's clock is ahead of the metaserver's, at least.");
  for (const answers::Dataserver& slot : slots)
    if (slot.clock_lead_ms) text.add(*slot.clock_lead_ms / 1000, labels_of(slot));
}

void write_gateway(const GatewayState& gateway, MetricsText& text) {
  text.begin("mendfs_gateway_connections", "gauge", "Open connections of clients.");
  text.add(static_cast<double>(gateway.connections));
  text.begin("mendfs_gateway_requests_total", "counter", "Answers by their status of HTTP.");
  for (const auto& [status, count] : gateway.answers)
    text.add(static_cast<double>(count), {{"code", std::to_string(status)}});
  text.begin("mendfs_gateway_blocks_verified_total", "counter", "Blocks read and found right.");
  text.add(static_cast<double>(gateway.client.blocks_verified));
  text.begin("mendfs_gateway_blocks_repaired_total", "counter", "Blocks found damaged by reads, and repaired.");
  text.add(static_cast<double>(gateway.client.blocks_mended));
  text.begin("mendfs_gateway_queued_bytes", "gauge", "Bytes that are not yet on all their copies.");
  text.add(static_cast<double>(gateway.client.bytes_queued));
  text.tell_jobs("mendfs_gateway_", gateway.jobs);
}

/// The names are those that clients of a quorum store look for.
void write_store(const answers::GroupStatus& group, const ClockSync& clock, MetricsText& text) {
  text.begin("time_drift_ms", "gauge", "Offset of the clock from the right time, as NTP has measured it last.");
  text.add(clock.offset_ms, {{"node_id", "gateway"}});
  text.begin("ntp_sync_status", "gauge", "Whether NTP keeps the clock right.");
  text.add(clock.is_kept_right, {{"node_id", "gateway"}});
  text.begin("raft_state", "gauge", "0: follower, 1: candidate, 2: leader.");
  for (const answers::GroupMember& member : group.members) {
    const std::string& address = member.address;
    text.add(address == group.leader ? 2 : 0, {{"node_id", address}});
  }
}

}  // namespace

std::string write_metrics(const Result<answers::StatusReport>& status, const GatewayState& gateway) {
  MetricsText text;
  text.tell("mendfs_metaserver_up", "gauge", "Whether the metaserver answers.", status.ok());
  const answers::StatusReport unknown;
  const answers::StatusReport& report = status.ok() ? *status : unknown;
  write_servers(report.slots, text);
  write_gateway(gateway, text);
  write_store(report.group.value_or(answers::GroupStatus()), gateway.clock, text);
  return text.take();
}

}  // namespace mendfs::gateway
