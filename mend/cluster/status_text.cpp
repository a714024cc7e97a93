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

std::string duration_of(const rpc::Struct& members, const std::string& milliseconds) {
  return duration(static_cast<double>(number(members, milliseconds)) / 1000);
}

bool is_full(const rpc::Struct& slot) {
  const std::uint64_t size = number(slot, "total_bytes");
  return size > 0 && number(slot, "free_bytes") < protocol::full_below(size);
}

std::string rebuild_of(const rpc::Struct& slot) {
  if (flag(slot, "no_source"))
    return "cannot rebuild: no other server has its blocks either (mend declare-lost gives them up)";
  std::string said = "rebuilding";
  // Until they are counted, there is nothing to say.
  if (const std::uint64_t left = number(slot, "blocks_left")) said += fmt::format(", {} blocks left", grouped(left));
  if (const std::uint64_t rate = number(slot, "blocks_per_second")) said += fmt::format(", {}/s", grouped(rate));
  if (slot.contains("eta_s")) said += fmt::format(", {} to go", duration(static_cast<double>(number(slot, "eta_s"))));
  return said;
}

std::string describe_slot(const rpc::Struct& slot, bool is_detailed) {
  std::string lines =
      fmt::format("dataserver {} {:<21} {}", number(slot, "slot"), text(slot, "address"), state_of(slot));
  lines += is_detailed ? fmt::format("\n             {} blocks, {} mended, ", grouped(number(slot, "blocks")),
                                     grouped(number(slot, "blocks_mended")))
                       : "; ";
  lines += describe_disks({slot}) + (flag(slot, "volatile") ? ", volatile\n" : "\n");
  if (const std::uint64_t blocked = number(slot, "writes_blocked")) {
    lines += fmt::format("             {} blocked on dataserver {} for {}\n", count_of(blocked, "write", "writes"),
                         number(slot, "blocked_on"), duration_of(slot, "blocked_ms"));
  }
  if (const double lead = real(slot, "clock_lead_ms"); std::abs(lead) > kClockLeadMaxMs) {
    lines += fmt::format("             its clock is {:.0f} ms {} the metaserver's: have NTP set both\n", std::abs(lead),
                         lead > 0 ? "ahead of" : "behind");
  }
  return lines;
}

/// Under a line for each host, if there are several.
std::string describe_slots(const std::vector<rpc::Struct>& slots) {
  const std::vector<HostGroup> groups = group_by_host(slots);
  std::string lines;
  for (const HostGroup& group : groups) {
    if (groups.size() > 1) lines += "\n" + describe_host(group);
    for (const rpc::Struct& slot : group.slots) lines += describe_slot(slot, slots.size() <= kDetailedSlotsMax);
  }
  return groups.size() > 1 ? lines + "\n" : lines;
}

/// What the metaservers say of each other; nothing if they were not asked.
const rpc::Struct* group_of(const rpc::Struct& status) {
  const auto found = status.find("group");
  return found == status.end() ? nullptr : found->second.get<rpc::Struct>();
}

/// The headline, and each finding with its advice.
std::string describe_verdict(const rpc::Struct& verdict) {
  std::string lines = flag(verdict, "is_well") ? text(verdict, "headline") + "\n" : "";
  const std::vector<rpc::Struct> findings = structs(verdict, "findings");
  for (std::size_t i = 0; i < std::min(findings.size(), kFindingsShownMax); ++i)
    lines += fmt::format("{}\n  {}\n", text(findings[i], "title"), text(findings[i], "advice"));
  if (findings.size() > kFindingsShownMax)
    lines += fmt::format("And {} more\n  `mend status --json` has all.\n", findings.size() - kFindingsShownMax);
  return lines + "\n";
}

/// Nothing for a filesystem that has none.
std::string describe_trash_reach(const rpc::Struct& trash, std::uint64_t now) {
  const std::uint64_t count = number(trash, "entries");
  const std::uint64_t oldest = number(trash, "oldest_ns");
  const std::uint64_t gaps = number(trash, "incomplete_until_ns");
  const std::uint64_t retention = number(trash, "root_seconds") * 1'000'000'000;
  if (count == 0 && retention == 0) return "";
  const auto ago = [now](std::uint64_t time) {
    return fmt::format("{} ({})", duration(static_cast<double>(now - std::min(now, time)) / 1e9), moment_text(time));
  };
  std::string line = count == 0 ? "trash        empty"
                                : fmt::format("trash        {}, {}, reaches back {}", count_of(count, "name", "names"),
                                              bytes_text(number(trash, "bytes")), ago(oldest));
  if (gaps != 0 && ((count > 0 && gaps >= oldest) || gaps + retention > now))
    line += "; space was short, so it is complete only for " + ago(gaps);
  return line + "\n";
}

/// Nothing for a filesystem that has none.
std::string describe_held_space(const rpc::Struct& snapshots) {
  const std::uint64_t count = number(snapshots, "count");
  if (count == 0) return "";
  if (!snapshots.contains("bytes")) return fmt::format("snapshots    {}, whose space is not counted yet\n", count);
  std::string lines = fmt::format("snapshots    {}, holding about {}\n", count, bytes_text(number(snapshots, "bytes")));
  for (const rpc::Struct& one : structs(snapshots, "largest"))
    lines += fmt::format("             deleting {} of {} frees about {}\n", text(one, "name"), text(one, "path"),
                         bytes_text(number(one, "frees_bytes")));
  return lines;
}

/// Ranges of which there are not as many complete copies as there should be.
std::size_t count_short(const std::vector<rpc::Struct>& lists) {
  return static_cast<std::size_t>(std::count_if(lists.begin(), lists.end(), [](const rpc::Struct& range) {
    return list(range, "complete").size() < number(range, "copies");
  }));
}

}  // namespace

std::string trouble_in(const rpc::Struct& status) {
  const rpc::Struct& verdict = part_of(status, "verdict");
  if (flag(verdict, "is_well")) return "";
  const std::vector<rpc::Struct> findings = structs(verdict, "findings");
  if (findings.empty()) return "the metaserver gave no verdict: another version?";
  return fmt::format("{}. {}", text(findings.front(), "title"), text(findings.front(), "advice"));
}

std::string state_of(const rpc::Struct& slot) {
  const std::string state = text(slot, "state");
  if (state == "rebuilding") return rebuild_of(slot);
  if (state == "down") {
    const std::string trouble = text(slot, "trouble");
    return fmt::format("down for {}{}", duration_of(slot, "since_ms"), trouble.empty() ? "" : " (" + trouble + ")");
  }
  if (!flag(slot, "writable", true)) return "up, not taking writes yet";
  return is_full(slot) ? "up, its disk is full" : "up";
}

std::string describe_leaving(const rpc::Struct& status, const rpc::Struct& slot) {
  std::uint64_t left = 0;
  std::uint64_t rate = 0;
  for (const rpc::Struct& other : structs(status, "slots")) {
    left += number(other, "blocks_left");
    rate += number(other, "blocks_per_second");
  }
  std::string said = fmt::format("dataserver {} is being emptied: {} of its placement groups to go",
                                 number(slot, "slot"), number(slot, "range_count"));
  if (left > 0) said += fmt::format(", {} blocks being copied", grouped(left));
  if (left > 0 && rate > 0)
    said += fmt::format(", {}/s, {} for these", grouped(rate),
                        duration(static_cast<double>(left) / static_cast<double>(rate)));
  if (const std::uint64_t missing = number(status, "drain_space_missing"); missing > 0)
    said += fmt::format("; the others lack {} MiB for that: delete files, or add a dataserver", grouped(missing >> 20));
  return said + "\n";
}

std::string describe(const std::string& metaserver, const rpc::Struct& status) {
  std::string lines = describe_verdict(part_of(status, "verdict"));
  lines += fmt::format("metaserver   {:<21} up, {} inodes\n", metaserver, grouped(number(status, "inodes")));
  const std::string read_only = text(status, "read_only");
  if (!read_only.empty()) lines += fmt::format("             read-only: {}\n", read_only);
  if (const rpc::Struct* group = group_of(status)) lines += describe_followers(*group);
  const std::vector<rpc::Struct> slots = structs(status, "slots");
  lines += describe_slots(slots);
  for (const rpc::Struct& slot : slots)
    if (flag(slot, "leaving")) lines += describe_leaving(status, slot);
  const std::vector<rpc::Struct> lists = structs(status, "lists");
  if (const std::size_t count = count_short(lists))
    lines += fmt::format("copies: {} of {} placement groups have fewer than they should\n", count, lists.size());
  if (const rpc::Array& lost = list(status, "lost_ranges"); !lost.empty()) {
    std::vector<std::uint64_t> ranges;
    for (const rpc::Value& range : lost) ranges.push_back(number({{"range", range}}, "range"));
    lines += fmt::format("once given up as lost: the placement groups {}\n", fmt::join(ranges, ", "));
  }
  lines += describe_trash_reach(part_of(status, "trash"), number(status, "time_ns"));
  lines += describe_held_space(part_of(status, "snapshots"));
  lines += describe_upgrade_briefly(part_of(status, "upgrade"));
  // Gateways have no mountpoint, and neither has the metaserver, which moves files that follow "mend set".
  for (const rpc::Struct& session : structs(status, "sessions")) {
    const std::string client = text(session, "client");
    lines += fmt::format("{:<12} {}\n", client.find(":/") == std::string::npos ? "client" : "mount", client);
  }
  return lines;
}

}  // namespace mendfs::mend
