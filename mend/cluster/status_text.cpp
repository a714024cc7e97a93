#include "mend/cluster/status_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <vector>

#include "env/clock_sync.h"
#include "mend/base/answer.h"
#include "mend/cluster/host_text.h"
#include "mend/cluster/meta_text.h"
#include "mend/cluster/upgrade.h"
#include "mend/files/folder_text.h"
#include "protocol/common/full_disk.h"

namespace mendfs::mend {
namespace {

/// With more dataservers than this, each gets one line.
constexpr std::size_t kDetailedSlotsMax = 16;
constexpr std::size_t kFindingsShownMax = 8;

/// With a comma before each three digits.
std::string grouped(std::uint64_t number) {
  std::string digits = std::to_string(number);
  for (std::size_t i = digits.size(); i > 3;) digits.insert(i -= 3, ",");
  return digits;
}

std::string duration(double seconds) {
  if (seconds < 120) return fmt::format("{:.0f} s", seconds);
  return seconds < 7200 ? fmt::format("{:.0f} min", seconds / 60) : fmt::format("{:.1f} h", seconds / 3600);
}

std::string duration_of(std::uint64_t milliseconds) { return duration(static_cast<double>(milliseconds) / 1000); }

bool is_full(const answers::Dataserver& slot) {
  const std::uint64_t size = slot.figures().total_bytes;
  return size > 0 && slot.figures().free_bytes < protocol::full_below(size);
}

std::string rebuild_of(const answers::Dataserver& slot) {
  if (slot.no_source) return "cannot rebuild: no other server has its blocks either (see mend declare-lost)";
  std::string said = "rebuilding";
  // Until they are counted, there is nothing to say.
  if (const std::uint64_t left = slot.blocks_left) said += fmt::format(", {} blocks left", grouped(left));
  if (const std::uint64_t rate = slot.blocks_per_second) said += fmt::format(", {}/s", grouped(rate));
  if (slot.eta_s) said += fmt::format(", {} to go", duration(static_cast<double>(*slot.eta_s)));
  return said;
}

std::string describe_slot(const answers::Dataserver& slot, bool is_detailed) {
  std::string lines = fmt::format("dataserver {} {:<21} {}", slot.slot, slot.address, state_of(slot));
  lines += is_detailed ? fmt::format("\n             {} blocks, {} repaired, ", grouped(slot.figures().blocks),
                                     grouped(slot.figures().blocks_mended))
                       : "; ";
  lines += describe_disks({slot}) + (slot.is_volatile ? ", volatile\n" : "\n");
  if (slot.directory && (is_detailed || slot.is_down()))
    lines += fmt::format("             in {}{}\n", *slot.directory, slot.unit ? ", unit " + *slot.unit : "");
  if (const std::optional<answers::BlockedWrites>& blocked = slot.blocked) {
    lines += fmt::format("             {} blocked on dataserver {} for {}\n",
                         count_of(blocked->writes_blocked, "write", "writes"), blocked->blocked_on,
                         duration_of(blocked->blocked_ms));
  }
  if (const double lead = slot.clock_lead_ms.value_or(0); std::abs(lead) > kClockLeadMaxMs) {
    lines += fmt::format("             its clock is {:.0f} ms {} the metaserver's: synchronise both with NTP\n",
                         std::abs(lead), lead > 0 ? "ahead of" : "behind");
  }
  return lines;
}

/// Under a line for each host, if there are several.
std::string describe_slots(const std::vector<answers::Dataserver>& slots) {
  const std::vector<HostGroup> groups = group_by_host(slots);
  std::string lines;
  for (const HostGroup& group : groups) {
    if (groups.size() > 1) lines += "\n" + describe_host(group);
    for (const answers::Dataserver& slot : group.slots) lines += describe_slot(slot, slots.size() <= kDetailedSlotsMax);
  }
  return groups.size() > 1 ? lines + "\n" : lines;
}

/// The headline, and each finding with its advice.
std::string describe_verdict(const answers::Verdict& verdict) {
  std::string lines = verdict.is_well ? verdict.headline + "\n" : "";
  const std::vector<answers::Finding>& findings = verdict.findings;
  for (std::size_t i = 0; i < std::min(findings.size(), kFindingsShownMax); ++i)
    lines += fmt::format("{}\n  {}\n", findings[i].title, findings[i].advice);
  if (findings.size() > kFindingsShownMax)
    lines += fmt::format("And {} more\n  `mend status --json` lists all warnings and notes.\n",
                         findings.size() - kFindingsShownMax);
  return lines + "\n";
}

/// Nothing for a filesystem that has none.
std::string describe_trash_reach(const answers::TrashStatus& trash, std::uint64_t now) {
  const std::uint64_t count = trash.entries;
  const std::uint64_t oldest = trash.oldest_ns;
  const std::uint64_t gaps = trash.incomplete_until_ns;
  const std::uint64_t retention = trash.root_seconds * 1'000'000'000;
  if (count == 0 && retention == 0) return "";
  const auto ago = [now](std::uint64_t time) {
    return fmt::format("{} ({})", duration(static_cast<double>(now - std::min(now, time)) / 1e9), moment_text(time));
  };
  std::string line = count == 0 ? "trash        empty"
                                : fmt::format("trash        {}, {}, covers the last {}",
                                              count_of(count, "item", "items"), bytes_text(trash.bytes), ago(oldest));
  if (gaps != 0 && ((count > 0 && gaps >= oldest) || gaps + retention > now))
    line += "; files were purged early, so it is complete only for the last " + ago(gaps);
  return line + "\n";
}

/// Nothing for a filesystem that has none.
std::string describe_held_space(const answers::SnapshotsStatus& snapshots) {
  const std::uint64_t count = snapshots.count;
  if (count == 0) return "";
  if (!snapshots.bytes) return fmt::format("snapshots    {}, whose space is not counted yet\n", count);
  std::string lines = fmt::format("snapshots    {}, holding about {}\n", count, bytes_text(*snapshots.bytes));
  if (!snapshots.largest) return lines;
  for (const answers::LargeSnapshot& one : *snapshots.largest)
    lines +=
        fmt::format("             deleting {} of {} frees about {}\n", one.name, one.path, bytes_text(one.frees_bytes));
  return lines;
}

std::string describe_received(const std::vector<answers::MirrorStatus>& all) {
  std::string lines;
  for (const answers::MirrorStatus& one : all)
    lines += fmt::format("{:<13}{} has {}, taken {} ago\n", lines.empty() ? "received" : "", one.path, one.name,
                         duration(static_cast<double>(one.age_seconds)));
  return lines;
}

std::string describe_rescue(const answers::RescueStatus& rescue) {
  const std::string behind = duration(static_cast<double>(rescue.behind_seconds));
  if (rescue.dataservers.empty())
    return fmt::format("metadata     no current backup for {}{}\n", behind,
                       rescue.trouble ? " (" + *rescue.trouble + ")" : "");
  return fmt::format("metadata     backup on {} ({}), {} behind\n",
                     count_of(rescue.dataservers.size(), "disk", "disks"), fmt::join(rescue.dataservers, ", "), behind);
}

/// Ranges of which there are not as many complete copies as there should be.
std::size_t count_short(std::span<const answers::PlacementGroup> lists) {
  return static_cast<std::size_t>(std::count_if(lists.begin(), lists.end(), [](const answers::PlacementGroup& range) {
    return range.complete.size() < range.copies;
  }));
}

/// What keeps a dataserver from leaving, in the order of HolderKeeper::let_go().
std::string rest_of_drain(const answers::ClusterStatus& status, const answers::Dataserver& slot) {
  if (slot.range_count > 0) return fmt::format("{} of its placement groups to go", slot.range_count);
  if (const std::size_t count = count_short(status.placement_groups()))
    return fmt::format("it waits for the missing copies of {} on other dataservers",
                       count_of(count, "placement group", "placement groups"));
  if (slot.is_down()) return "it waits for the metaserver to remove it";
  return "it leaves once it has handed over and freed its old copies (if this takes long, see its log)";
}

}  // namespace

std::string trouble_in(const answers::ClusterStatus& status) {
  if (status.is_well()) return "";
  if (!status.verdict || status.verdict->findings.empty())
    return "the metaserver reported no health status: it may run another version";
  const answers::Finding& worst = status.verdict->findings.front();
  return fmt::format("{}. {}", worst.title, worst.advice);
}

std::string state_of(const answers::Dataserver& slot) {
  if (slot.is_rebuilding()) return rebuild_of(slot);
  if (slot.is_down()) {
    const std::string trouble = slot.trouble.value_or("");
    return fmt::format("down for {}{}", duration_of(slot.since_ms), trouble.empty() ? "" : " (" + trouble + ")");
  }
  if (!slot.writable) return "up, not taking writes yet";
  return is_full(slot) ? "up, its disk is full" : "up";
}

std::string describe_leaving(const answers::ClusterStatus& status, const answers::Dataserver& slot) {
  std::uint64_t left = 0;
  std::uint64_t rate = 0;
  for (const answers::Dataserver& other : status.slots) {
    left += other.blocks_left;
    rate += other.blocks_per_second;
  }
  std::string said = fmt::format("dataserver {} is draining: {}", slot.slot, rest_of_drain(status, slot));
  if (left > 0) said += fmt::format(", {} blocks being copied", grouped(left));
  if (left > 0 && rate > 0)
    said += fmt::format(", {}/s, {} left for these blocks", grouped(rate),
                        duration(static_cast<double>(left) / static_cast<double>(rate)));
  if (const std::uint64_t missing = status.drain_space_missing; missing > 0)
    said += fmt::format("; the other dataservers need {} MiB more free space: delete files, or add a disk",
                        grouped(missing >> 20));
  return said + "\n";
}

std::string describe(const std::string& metaserver, const answers::StatusReport& status) {
  std::string lines = status.verdict ? describe_verdict(*status.verdict) : "";
  lines += fmt::format("metaserver   {:<21} up, {} inodes\n", metaserver, grouped(status.inodes));
  const std::string& read_only = status.read_only;
  if (!read_only.empty()) lines += fmt::format("             read-only: {}\n", read_only);
  if (status.group) lines += describe_followers(*status.group);
  const std::vector<answers::Dataserver>& slots = status.slots;
  lines += describe_slots(slots);
  for (const answers::Dataserver& slot : slots)
    if (slot.leaving) lines += describe_leaving(status, slot);
  const auto lists = status.placement_groups();
  if (const std::size_t count = count_short(lists))
    lines += fmt::format("copies: {} of {} placement groups have too few copies\n", count, lists.size());
  if (!status.lost_ranges.empty())
    lines += fmt::format("declared lost earlier: the placement groups {}\n", fmt::join(status.lost_ranges, ", "));
  if (status.rescue) lines += describe_rescue(*status.rescue);
  lines += describe_trash_reach(status.trash, status.time_ns);
  if (status.snapshots) lines += describe_held_space(*status.snapshots);
  if (status.snapshots && status.snapshots->received) lines += describe_received(*status.snapshots->received);
  if (status.upgrade) lines += describe_upgrade_briefly(*status.upgrade);
  for (const answers::Session& session : status.sessions)
    lines += fmt::format("{:<12} {}\n", session.kind == "mount" ? "mount" : "client", session.client);
  return lines;
}

}  // namespace mendfs::mend
