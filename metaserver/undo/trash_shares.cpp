#include "metaserver/undo/trash_shares.h"

#include <algorithm>
#include <bit>
#include <cstddef>

#include "base/assert.h"
#include "base/page_size.h"
#include "metaserver/namespace/commands/writers.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

constexpr std::uint64_t kIdsInPage = 128;
/// So many are handled in one turn of the loop, while other requests wait.
constexpr int kPagesReadAtOnce = 4;
constexpr Duration kUnsureReadEvery = std::chrono::milliseconds(250);
/// A file takes about this much on a disk beside its bytes.
constexpr std::uint64_t kWeightOfRecord = 128;
/// Sums of sparse files must not overflow.
constexpr std::uint64_t kWeighedSizeMax = std::uint64_t{1} << 40;

std::size_t power_of(std::uint64_t weight) { return static_cast<std::size_t>(std::bit_width(weight)); }

}  // namespace

std::uint64_t weight_in_trash(const InodeRecord& file) {
  if (!file.is_file() || file.attributes.size == 0) return 0;
  const std::uint64_t part_count = std::max<std::uint64_t>(file.attributes.link_count + file.trash_count, 1);
  return std::min(file.attributes.size, kWeighedSizeMax) / part_count + kWeightOfRecord;
}

void TrashWeights::add(std::uint64_t weight, std::uint64_t sum) {
  sums_[power_of(weight)] += sum;
  total_ += sum;
}

void TrashWeights::remove(std::uint64_t weight, std::uint64_t sum) {
  sum = std::min(sum, sums_[power_of(weight)]);
  sums_[power_of(weight)] -= sum;
  total_ -= sum;
}

std::uint64_t TrashWeights::small_below(std::uint64_t kept) const {
  std::uint64_t sum = 0;
  for (std::size_t power = 1; power < sums_.size(); ++power) {
    sum += sums_[power];
    if (sum > kept) return std::uint64_t{1} << (power - 1);
  }
  return UINT64_MAX;
}

std::optional<std::uint64_t> TrashShares::Share::next_page(std::uint64_t after, std::uint64_t weight_min) const {
  if (weight_min == UINT64_MAX) return std::nullopt;
  for (auto page = pages.lower_bound(after / page_size(kIdsInPage)); page != pages.end(); ++page)
    if (page->second.last_id > after && page->second.heaviest >= weight_min) return page->first;
  return std::nullopt;
}

Time TrashShares::begin(Time now) {
  if (changed_ids_ == nullptr) {
    begun_at_ = now;
    changed_ids_ = std::make_shared<std::vector<std::uint64_t>>();
    names_.watch_trash(changed_ids_);
  }
  return begun_at_;
}

Task<Result<bool>> TrashShares::update(Time now) {
  if (changed_ids_ == nullptr) co_return false;
  for (const std::uint64_t id : std::exchange(*changed_ids_, {})) changed_pages_.insert(id / page_size(kIdsInPage));
  if (is_current() && now >= unsure_read_at_ + kUnsureReadEvery) {
    changed_pages_ = unsure_pages_;
    unsure_read_at_ = now;
  }
  for (int i = 0; i < kPagesReadAtOnce && !is_current(); ++i) {
    if (!changed_pages_.empty()) {
      MENDFS_CO_TRY_VOID(co_await read_page(*changed_pages_.begin()));
      changed_pages_.erase(changed_pages_.begin());
      continue;
    }
    MENDFS_CO_TRY(const std::vector<TrashRecord> next, names_.trash_after(read_through_, 1));
    has_read_all_ = next.empty();
    if (has_read_all_) break;
    const std::uint64_t page = next.front().id / page_size(kIdsInPage);
    MENDFS_CO_TRY_VOID(co_await read_page(page));
    read_through_ = (page + 1) * page_size(kIdsInPage) - 1;
  }
  co_return !is_current();
}

Task<void> TrashShares::load_page(std::uint64_t page) {
  Result<std::vector<TrashRecord>> entries = co_await names_.without_blocking([&] { return entries_in(page, 0); });
  if (!entries.ok()) co_return;
  co_await names_.load_each(std::move(*entries),
                            [this](const TrashRecord& entry) { return names_.record(entry.inode); });
}

Result<std::vector<TrashRecord>> TrashShares::entries_in(std::uint64_t page, std::uint64_t after) {
  const std::uint64_t first = std::max(page * page_size(kIdsInPage), after + 1);
  return names_.trash_after(first - 1, page_size(kIdsInPage), (page + 1) * page_size(kIdsInPage) - 1);
}

std::vector<TrashShares::Part> TrashShares::forget_page(std::uint64_t page) {
  auto known = pages_.extract(page);
  if (known.empty()) return {};
  for (const Part& part : known.mapped()) {
    Share& share = owners_.at(part.uid);
    MENDFS_ASSERT(share.name_count >= part.name_count);
    share.weights.remove(part.weight, part.sum);
    share.name_count -= part.name_count;
    share.pages.erase(page);
    MENDFS_ASSERT(share.name_count > 0 || share.pages.empty());
    if (share.name_count == 0) owners_.erase(part.uid);
  }
  return std::move(known.mapped());
}

Task<Result<void>> TrashShares::read_page(std::uint64_t page) {
  co_await load_page(page);
  MENDFS_CO_TRY(const std::vector<TrashRecord> entries, entries_in(page, 0));
  const std::vector<Part> before = forget_page(page);
  const bool was_unsure = unsure_pages_.erase(page) > 0;
  for (const TrashRecord& entry : entries) {
    if (!may_go_early(entry)) continue;
    MENDFS_CO_TRY(const InodeRecord file, names_.record(entry.inode));
    if (size_is_unsure(file) || (file.attributes.mode & protocol::kSizeIsOwed) != 0) unsure_pages_.insert(page);
    const std::uint32_t uid = file.attributes.uid;
    const std::uint64_t weight = weight_in_trash(file);
    const auto is_alike = [&](const Part& part) { return part.uid == uid && part.weight == std::bit_floor(weight); };
    std::vector<Part>& parts = pages_[page];
    auto part = std::ranges::find_if(parts, is_alike);
    if (part == parts.end()) part = parts.insert(parts.end(), Part{uid, 0, std::bit_floor(weight), 0});
    ++part->name_count;
    part->sum += weight;
    Share& share = owners_[uid];
    share.weights.add(weight, weight);
    ++share.name_count;
    Stretch& own = share.pages[page];
    own = {entry.id, std::max(own.heaviest, weight)};
    if (was_unsure && std::ranges::none_of(before, is_alike))
      grown_after_ = std::min(grown_after_.value_or(UINT64_MAX), entry.id - 1);
  }
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
