#include "metaserver/api/metrics.h"

#include "base/metrics_text.h"
#include "rpc/members.h"
#include "rpc/xml.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kIsLeader = "mendfs_metaserver_is_leader";
constexpr const char* kIsLeaderHelp = "Whether it takes changes.";

/// A number of ring.status, of all or of each dataserver.
struct Metric {
  const char* name;
  const char* type;
  const char* help;
  const char* member;
};
constexpr Metric kMetrics[] = {
    {"inodes", "gauge", "Files, folders and other objects.", "inodes"},
    {"leader_changes_total", "counter", "Metaservers that have begun to lead since the filesystem was made.", "epoch"},
    {"log_entries_total", "counter", "Changes of names and attributes since the filesystem was made.", "index"},
    {"cuts_pending", "gauge", "Truncated and deleted files that some dataserver has not heard of.", "cuts_pending"},
    {"sizes_pending", "gauge", "Files whose writer died and whose size is still to be found.", "sizes_pending"},
};
constexpr Metric kSlotMetrics[] = {
    {"rebuild_blocks_left", "gauge", "Blocks that the dataserver is still to fetch.", "blocks_left"},
    {"blocked_ops", "gauge", "Writes at the dataserver that wait for another one.", "writes_blocked"},
    {"dataserver_free_bytes", "gauge", "Free disk space of the dataserver.", "free_bytes"},
    {"dataserver_stored_bytes", "gauge", "What the copies on the dataserver take.", "stored_bytes"},
};

/// Blocks that have fewer good copies than they should, as far as servers that are away or being rebuilt explain it.
std::uint64_t under_replicated(const std::vector<rpc::Struct>& slots) {
  std::uint64_t count = 0;
  for (const rpc::Struct& slot : slots)
    count += rpc::number(slot, rpc::text(slot, "state") == "down" ? "blocks" : "blocks_left");
  return count;
}

void tell_of_snapshots(MetricsText& text, const std::string& prefix, const rpc::Struct& snapshots) {
  text.tell(prefix + "snapshots", "gauge", "Snapshots of all folders.",
            static_cast<double>(rpc::number(snapshots, "count")));
  if (!snapshots.contains("bytes")) return;
  text.tell(prefix + "snapshot_bytes", "gauge", "About so many bytes of files only snapshots have.",
            static_cast<double>(rpc::number(snapshots, "bytes")));
  const std::vector<rpc::Struct> largest = rpc::structs(snapshots, "largest");
  if (largest.empty()) return;
  text.begin(prefix + "snapshot_frees_bytes", "gauge", "What its deletion would free, of the largest snapshots.");
  for (const rpc::Struct& one : largest)
    text.add(static_cast<double>(rpc::number(one, "frees_bytes")),
             {{"path", rpc::text(one, "path")}, {"name", rpc::text(one, "name")}});
}

}  // namespace

std::string write_metrics(const rpc::Struct& status, const CallTable& calls) {
  const std::string prefix = "mendfs_metaserver_";
  const std::vector<rpc::Struct> slots = rpc::structs(status, "slots");
  MetricsText text;
  for (const Metric& metric : kMetrics)
    text.tell(prefix + metric.name, metric.type, metric.help, static_cast<double>(rpc::number(status, metric.member)));
  text.tell(kIsLeader, "gauge", kIsLeaderHelp, rpc::text(status, "read_only").empty());
  const auto found = status.find("verdict");
  if (const rpc::Struct* verdict = found == status.end() ? nullptr : found->second.get<rpc::Struct>()) {
    text.tell(prefix + "all_is_well", "gauge", "The verdict of mend status.", rpc::flag(*verdict, "is_well"));
    text.tell(prefix + "unreadable_files", "gauge", "Files that cannot be read: mend damaged lists them.",
              static_cast<double>(rpc::number(*verdict, "unreadable_files")));
    text.tell(prefix + "ranges_sharing_a_host", "gauge",
              "Placement groups with two copies on one host, although another host has none.",
              static_cast<double>(rpc::number(*verdict, "ranges_sharing_a_host")));
  }
  const auto trashed = status.find("trash");
  if (const rpc::Struct* trash = trashed == status.end() ? nullptr : trashed->second.get<rpc::Struct>()) {
    text.tell(prefix + "trash_entries", "gauge", "Names in the trash.",
              static_cast<double>(rpc::number(*trash, "entries")));
    text.tell(prefix + "trash_bytes", "gauge", "The sizes of the files that only the trash has.",
              static_cast<double>(rpc::number(*trash, "bytes")));
    text.tell(prefix + "trash_is_short", "gauge", "Whether the trash reaches back less far than was set.",
              rpc::flag(*trash, "is_short"));
  }
  const auto kept = status.find("snapshots");
  if (const rpc::Struct* snapshots = kept == status.end() ? nullptr : kept->second.get<rpc::Struct>())
    tell_of_snapshots(text, prefix, *snapshots);
  text.tell(prefix + "sessions", "gauge", "Mounts and gateways.",
            static_cast<double>(rpc::list(status, "sessions").size()));
  text.tell(prefix + "lost_ranges", "gauge", "Shares of the blocks that were given up as lost.",
            static_cast<double>(rpc::list(status, "lost_ranges").size()));
  text.tell(prefix + "under_replicated_blocks", "gauge", "Blocks with a copy on a dataserver that lacks it or is away.",
            static_cast<double>(under_replicated(slots)));
  const auto label = [](const rpc::Struct& slot) {
    return MetricsText::Labels{{"slot", std::to_string(rpc::number(slot, "slot"))},
                               {"address", rpc::text(slot, "address")}};
  };
  text.begin(prefix + "dataserver_up", "gauge", "Whether the dataserver answers the metaserver.");
  for (const rpc::Struct& slot : slots) text.add(rpc::text(slot, "state") != "down", label(slot));
  text.begin(prefix + "dataserver_info", "gauge", "Where the dataserver stands.");
  for (const rpc::Struct& slot : slots) {
    MetricsText::Labels labels = label(slot);
    labels.emplace_back("host", rpc::text(slot, "host"));
    labels.emplace_back("rack", rpc::text(slot, "rack"));
    text.add(1, labels);
  }
  for (const Metric& metric : kSlotMetrics) {
    text.begin(prefix + metric.name, metric.type, metric.help);
    for (const rpc::Struct& slot : slots) text.add(static_cast<double>(rpc::number(slot, metric.member)), label(slot));
  }
  text.tell_calls(prefix + "call", calls);
  return text.take();
}

HttpReply metrics_reply(const Result<std::string>& status, const CallTable& calls) {
  const Result<rpc::Value> answer = status.ok() ? rpc::parse_reply(*status) : status.error();
  const rpc::Struct* members = answer.ok() ? answer->get<rpc::Struct>() : nullptr;
  HttpReply reply;
  reply.content_type = kMetricsContentType;
  if (members != nullptr) {
    reply.body = write_metrics(*members, calls);
  } else {
    MetricsText text;
    text.tell(kIsLeader, "gauge", kIsLeaderHelp, 0);
    reply.body = text.take();
  }
  return reply;
}

}  // namespace mendfs::metaserver
