#include "metaserver/api/metrics.h"

#include <algorithm>
#include <map>

#include "answers/guest_view.h"
#include "answers/mount_events.h"
#include "base/metrics_text.h"
#include "rpc/answer.h"
#include "rpc/xml.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kIsLeader = "mendfs_metaserver_is_leader";
constexpr const char* kIsLeaderHelp = "Whether it takes changes.";

/// A number of ring.status.
struct Metric {
  const char* name;
  const char* type;
  const char* help;
  std::uint64_t answers::ClusterStatus::* member;
};

/// A gauge with a sample for each dataserver.
struct SlotMetric {
  const char* name;
  const char* help;
  std::uint64_t (*of)(const answers::Dataserver&);
};
constexpr Metric kMetrics[] = {
    {"inodes", "gauge", "Files, folders and other objects.", &answers::ClusterStatus::inodes},
    {"leader_changes_total", "counter", "Metaservers that have begun to lead since the filesystem was made.",
     &answers::ClusterStatus::epoch},
    {"log_entries_total", "counter", "Metadata operations since the filesystem was made.",
     &answers::ClusterStatus::index},
    {"cuts_pending", "gauge", "Truncated and deleted files that some dataserver has not heard of.",
     &answers::ClusterStatus::cuts_pending},
    {"sizes_pending", "gauge", "Files whose writer died and whose size is still to be found.",
     &answers::ClusterStatus::sizes_pending},
};
constexpr SlotMetric kSlotMetrics[] = {
    {"rebuild_blocks_left", "Blocks that the dataserver is still to fetch.",
     [](const answers::Dataserver& slot) { return slot.blocks_left; }},
    {"blocked_ops", "Writes at the dataserver that wait for another one.",
     [](const answers::Dataserver& slot) { return slot.blocked ? slot.blocked->writes_blocked : 0; }},
    {"dataserver_free_bytes", "Free disk space of the dataserver.",
     [](const answers::Dataserver& slot) { return slot.figures().free_bytes; }},
    {"dataserver_stored_bytes", "What the copies on the dataserver take.",
     [](const answers::Dataserver& slot) { return slot.figures().stored_bytes; }},
};

/// Blocks that have fewer good copies than they should, as far as servers that are away or being rebuilt explain it.
std::uint64_t under_replicated(const std::vector<answers::Dataserver>& slots) {
  std::uint64_t count = 0;
  for (const answers::Dataserver& slot : slots)
    count += slot.is_down() || slot.trouble ? slot.figures().blocks : slot.blocks_left;
  return count;
}

void tell_of_rescue(MetricsText& text, const std::string& prefix, const answers::RescueStatus& rescue) {
  text.tell(prefix + "rescue_copies", "gauge", "Dataservers that have a current copy of the metadata.",
            static_cast<double>(rescue.dataservers.size()));
  text.tell(prefix + "rescue_behind_seconds", "gauge",
            "For how long no dataserver has had all changes of the metadata.",
            static_cast<double>(rescue.behind_seconds));
}

/// Callers without the cluster key see no paths, and two samples must not have the same labels. So they get a single
/// sample with the worst value, on which the same alerts fire.
void add_for_mirrors(MetricsText& text, const std::vector<answers::MirrorStatus>& all,
                     std::uint64_t (*value_of)(const answers::MirrorStatus&)) {
  std::map<std::string, std::uint64_t> by_path;
  for (const answers::MirrorStatus& one : all) by_path[one.path] = std::max(by_path[one.path], value_of(one));
  for (const auto& [path, value] : by_path) text.add(static_cast<double>(value), {{"path", path}});
}

void tell_of_mirrors(MetricsText& text, const std::string& prefix, const std::vector<answers::MirrorStatus>& all) {
  using Mirror = answers::MirrorStatus;
  text.begin(prefix + "mirror_age_seconds", "gauge", "The age of the newest snapshot that a folder has received.");
  add_for_mirrors(text, all, [](const Mirror& one) { return one.age_seconds; });
  text.begin(prefix + "mirror_late", "gauge", "1 if two runs of its mirror are missing.");
  add_for_mirrors(text, all, [](const Mirror& one) -> std::uint64_t { return one.is_late() ? 1 : 0; });
  text.begin(prefix + "mirror_lacks_files", "gauge", "1 if the source of that snapshot could not read some files.");
  add_for_mirrors(text, all, [](const Mirror& one) -> std::uint64_t { return one.is_whole ? 0 : 1; });
}

void tell_of_snapshots(MetricsText& text, const std::string& prefix, const answers::SnapshotsStatus& snapshots) {
  text.tell(prefix + "snapshots", "gauge", "Snapshots of all folders.", static_cast<double>(snapshots.count));
  if (snapshots.received) tell_of_mirrors(text, prefix, *snapshots.received);
  if (!snapshots.bytes) return;
  text.tell(prefix + "snapshot_bytes", "gauge", "About so many bytes of files only snapshots have.",
            static_cast<double>(*snapshots.bytes));
  if (!snapshots.largest || snapshots.largest->empty()) return;
  text.begin(prefix + "snapshot_frees_bytes", "gauge", "What its deletion would free, of the largest snapshots.");
  for (const answers::LargeSnapshot& one : *snapshots.largest) {
    text.add(static_cast<double>(one.frees_bytes), {{"path", one.path}, {"name", one.name}});
    if (one.path == answers::kHiddenName) break;  // the smaller ones would have the same labels
  }
}

}  // namespace

std::string write_metrics(const answers::ClusterStatus& status, const CallTable& calls) {
  const std::string prefix = "mendfs_metaserver_";
  const std::vector<answers::Dataserver>& slots = status.slots;
  MetricsText text;
  for (const Metric& metric : kMetrics)
    text.tell(prefix + metric.name, metric.type, metric.help, static_cast<double>(status.*metric.member));
  text.tell(kIsLeader, "gauge", kIsLeaderHelp, status.read_only.empty());
  if (const std::optional<answers::Verdict>& verdict = status.verdict) {
    text.tell(prefix + "all_is_well", "gauge", "The health status that mend status shows.", verdict->is_well);
    text.tell(prefix + "unreadable_files", "gauge", "Files that cannot be read: mend damaged lists them.",
              static_cast<double>(verdict->unreadable_files));
    text.tell(prefix + "ranges_sharing_a_host", "gauge",
              "Placement groups with two copies on one host, although another host has none.",
              static_cast<double>(verdict->ranges_sharing_a_host));
    text.tell(prefix + "nearly_full_dataservers", "gauge",
              "Dataservers with less than 10 % of their disk free, where the trash counts as free.",
              static_cast<double>(verdict->nearly_full_dataservers));
  }
  text.tell(prefix + "trash_entries", "gauge", "Names in the trash.", static_cast<double>(status.trash.entries));
  text.tell(prefix + "trash_bytes", "gauge", "The sizes of the files that only the trash has.",
            static_cast<double>(status.trash.bytes));
  text.tell(prefix + "trash_is_short", "gauge",
            "Whether files were purged from the trash before their retention time was over.", status.trash.is_short);
  if (status.rescue) tell_of_rescue(text, prefix, *status.rescue);
  if (status.snapshots) tell_of_snapshots(text, prefix, *status.snapshots);
  text.tell_jobs(prefix, status.jobs.value_or(std::vector<JobStatus>()));
  text.tell(prefix + "sessions", "gauge", "Those of mounts, gateways, commands and the metaserver itself.",
            static_cast<double>(status.sessions.size()));
  text.tell(prefix + "lost_ranges", "gauge", "Placement groups that were given up as lost.",
            static_cast<double>(status.lost_ranges.size()));
  text.tell(prefix + "under_replicated_blocks", "gauge",
            "Blocks with a copy on a dataserver that lacks it or is offline.",
            static_cast<double>(under_replicated(slots)));
  const auto label = [](const answers::Dataserver& slot) {
    return MetricsText::Labels{{"slot", std::to_string(slot.slot)}, {"address", slot.address}};
  };
  text.begin(prefix + "dataserver_up", "gauge", "Whether the dataserver answers, or briefly waits for its disk.");
  for (const answers::Dataserver& slot : slots) text.add(!slot.is_down(), label(slot));
  text.begin(prefix + "dataserver_info", "gauge", "Where the dataserver stands.");
  for (const answers::Dataserver& slot : slots) {
    MetricsText::Labels labels = label(slot);
    labels.emplace_back("host", slot.host);
    labels.emplace_back("rack", slot.rack);
    text.add(1, labels);
  }
  for (const SlotMetric& metric : kSlotMetrics) {
    text.begin(prefix + metric.name, "gauge", metric.help);
    for (const answers::Dataserver& slot : slots) text.add(static_cast<double>(metric.of(slot)), label(slot));
  }
  text.tell_calls(prefix + "call", calls);
  return text.take();
}

HttpReply metrics_reply(const Result<std::string>& status, const CallTable& calls) {
  const Result<rpc::Value> answer = status.ok() ? rpc::parse_reply(*status) : status.error();
  const auto members = rpc::printable_answer<answers::ClusterStatus>(answer);
  HttpReply reply;
  reply.content_type = kMetricsContentType;
  if (members.ok()) {
    reply.body = write_metrics(*members, calls);
  } else {
    MetricsText text;
    text.tell(kIsLeader, "gauge", kIsLeaderHelp, 0);
    reply.body = text.take();
  }
  return reply;
}

std::string mount_metrics(const Result<std::string>& events) {
  const auto mounts = rpc::from_answer<answers::MountEvents>(events.ok() ? rpc::parse_reply(*events) : events.error());
  if (!mounts.ok()) return "";
  MetricsText text;
  text.begin("mendfs_metaserver_mount_events_total", "counter",
             "Mounts that were restarted after a crash, were upgraded, or vanished without an unmount.");
  for (const auto& [what, count] : mounts->counts) text.add(static_cast<double>(count), {{"what", what}});
  return text.take();
}

}  // namespace mendfs::metaserver
