#include "dataserver/store/format/coalesced_reads.h"

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <unordered_map>

namespace mendfs::store {
namespace {

/// So much between two extents is read with them, since one more request costs more.
constexpr std::uint64_t kCoalescedGapMax = 8U << 10;
/// Larger requests save nothing more, and a fast disk serves several side by side.
constexpr std::uint64_t kCoalescedSizeMax = 1U << 20;

/// Requires: `next` does not begin before `request` in the same file.
bool can_coalesce(const Extent& request, const Extent& next) {
  const std::uint64_t end = request.offset + request.size;
  const std::uint64_t next_end = next.offset + next.size;
  if (request.file != next.file || next.offset > end + kCoalescedGapMax) return false;
  return next_end <= std::max(end, request.offset + kCoalescedSizeMax);
}

}  // namespace

CoalescedReads::CoalescedReads(std::span<const Extent> wanted) : places_(wanted.size()) {
  // Files are ordered as they first occur. Their addresses would differ between two runs of one simulation.
  std::unordered_map<const File*, std::size_t> ranks;
  std::vector<std::tuple<std::size_t, std::uint64_t, std::size_t>> order;
  order.reserve(wanted.size());
  for (std::size_t i = 0; i < wanted.size(); ++i)
    order.emplace_back(ranks.try_emplace(wanted[i].file.get(), i).first->second, wanted[i].offset, i);
  std::ranges::sort(order);
  for (const auto& [rank, offset, i] : order) {
    const Extent& next = wanted[i];
    if (requests_.empty() || !can_coalesce(requests_.back(), next)) requests_.push_back(next);
    Extent& request = requests_.back();
    places_[i] = {requests_.size() - 1, static_cast<std::size_t>(offset - request.offset), next.size};
    request.size = std::max(request.size, places_[i].offset + next.size);
  }
}

std::vector<Buffer> CoalescedReads::split(std::span<const Buffer> answers) const {
  std::vector<Buffer> buffers;
  buffers.reserve(places_.size());
  for (const Place& place : places_) {
    const Buffer& answer = answers[place.request];
    const std::size_t offset = std::min(place.offset, answer.size());
    buffers.push_back(answer.slice(offset, std::min(place.size, answer.size() - offset)));
  }
  return buffers;
}

}  // namespace mendfs::store
