#include "metaserver/rescue/rescue_plan.h"

#include <algorithm>
#include <tuple>

namespace mendfs::metaserver {
namespace {

/// Such a log is applied in a few seconds.
constexpr std::uint64_t kShortLogSize = 16u << 20;
constexpr std::uint64_t kShortLogsOnDisk = 1024;

}  // namespace

std::set<Slot> choose_rescue_disks(std::vector<RescueCandidate> candidates, std::uint64_t metaserver_disk_id) {
  const auto is_volatile = [](const RescueCandidate& one) { return one.location->is_volatile; };
  if (!std::ranges::all_of(candidates, is_volatile)) std::erase_if(candidates, is_volatile);
  std::vector<RescueCandidate> chosen;
  const auto is_safe = [&](const RescueCandidate& one) { return one.disk_id != metaserver_disk_id; };
  const auto merit = [&](const RescueCandidate& one) {
    const auto shares_host = [&](const RescueCandidate& other) { return one.location->is_same_host(*other.location); };
    return std::tuple(std::ranges::none_of(chosen, shares_host), chosen.empty() && is_safe(one), one.has, is_safe(one),
                      !std::ranges::contains(chosen, one.disk_id, &RescueCandidate::disk_id), one.free_bytes);
  };
  std::set<Slot> slots;
  while (slots.size() < kRescueCopyCount && !candidates.empty()) {
    const auto best = std::ranges::max_element(candidates, {}, merit);
    slots.insert(best->slot);
    chosen.push_back(*best);
    candidates.erase(best);
  }
  return slots;
}

bool is_due_for_renewal(const protocol::RescueCopy& copy, std::uint64_t disk_size) {
  return copy.log_size > std::max(copy.export_size / 2, std::min(kShortLogSize, disk_size / kShortLogsOnDisk));
}

bool is_better_copy(const protocol::RescueCopy& a, const protocol::RescueCopy& b) {
  return std::tuple(a.end.rank(), !a.is_damaged, b.log_size) > std::tuple(b.end.rank(), !b.is_damaged, a.log_size);
}

}  // namespace mendfs::metaserver
