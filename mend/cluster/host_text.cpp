#include "mend/cluster/host_text.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "mend/base/answer.h"

namespace mendfs::mend {
namespace {

std::string space_text(std::uint64_t bytes) {
  constexpr double kMiB = 1u << 20;
  const double mib = static_cast<double>(bytes) / kMiB;
  return mib < 1024 ? fmt::format("{:.0f} MiB", mib) : fmt::format("{:.1f} GiB", mib / 1024);
}

/// Sorts a number at the end of a name by its value.
std::string sort_key(const std::string& name) {
  constexpr std::size_t kDigitsMax = 20;
  const std::size_t digits_begin = name.find_last_not_of("0123456789") + 1;
  return fmt::format("{}{:0>{}} {}", name.substr(0, digits_begin), name.substr(digits_begin), kDigitsMax, name);
}

}  // namespace

std::vector<HostGroup> group_by_host(const std::vector<answers::Dataserver>& slots) {
  std::map<std::pair<std::string, std::string>, HostGroup> sorted;
  for (const answers::Dataserver& slot : slots) {
    HostGroup& group = sorted[{sort_key(slot.rack), sort_key(slot.host)}];
    group.rack = slot.rack;
    group.host = slot.host;
    group.slots.push_back(slot);
  }
  std::vector<HostGroup> groups;
  groups.reserve(sorted.size());
  for (auto& [key, group] : sorted) groups.push_back(std::move(group));
  return groups;
}

std::string describe_host(const HostGroup& group) {
  const auto down = std::ranges::count_if(group.slots, &answers::Dataserver::is_down);
  return fmt::format("host {}{}: {}{}, {}\n", group.host.empty() ? "not known yet" : group.host,
                     group.rack.empty() ? "" : ", rack " + group.rack,
                     count_of(group.slots.size(), "dataserver", "dataservers"),
                     down == 0 ? "" : fmt::format(" ({} down)", down), describe_disks(group.slots));
}

std::string describe_disks(const std::vector<answers::Dataserver>& slots) {
  std::uint64_t total = 0;
  std::uint64_t stored = 0;
  std::set<std::uint64_t> disks;
  // The limits of the stores on a disk may add up to more than it has.
  struct Free {
    std::uint64_t promised = 0;
    std::uint64_t there = UINT64_MAX;
  };
  std::map<std::uint64_t, Free> by_disk;
  for (const answers::Dataserver& slot : slots) {
    const answers::StoreFigures store = slot.figures();
    stored += store.stored_bytes;
    if (!store.whole_disk && store.disk && !disks.insert(*store.disk).second) continue;
    Free& disk = by_disk[store.whole_disk.value_or(store.disk.value_or(0))];
    disk.promised += store.free_bytes;
    if (store.whole_free_bytes) disk.there = std::min(disk.there, *store.whole_free_bytes);
    total += store.total_bytes;
  }
  if (total == 0) return "size not known";
  std::uint64_t free = 0;
  for (const auto& [id, disk] : by_disk) free += std::min(disk.promised, disk.there);
  return fmt::format("{} free of {}, {} stored", space_text(free), space_text(total), space_text(stored));
}

}  // namespace mendfs::mend
