#include "dataserver/store/format/inventory.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "block/checksum.h"
#include "protocol/common/fields.h"

namespace mendfs::store {
namespace {

constexpr const char* kInventoryName = "inventory";
constexpr std::size_t kInventorySizeMax = 16U << 20;

std::uint64_t weight_of(SegmentNumber number) { return checksum64(std::as_bytes(std::span(&number, 1))) | 1U; }

/// The file is the packed struct, and then this.
std::string seal_of(std::string_view packed) { return pack(checksum64(bytes_of(packed))); }

}  // namespace

void SegmentSum::add(SegmentNumber number, std::uint64_t size) {
  bytes += size;
  checksum += size * weight_of(number);
}

void SegmentSum::subtract(SegmentNumber number, std::uint64_t size) {
  bytes -= size;
  checksum -= size * weight_of(number);
}

SegmentSum Inventory::sum_of(const std::map<SegmentNumber, std::uint64_t>& sizes) const {
  SegmentSum found;
  for (const auto& [number, size] : sizes) {
    if (number > segment_of(end)) break;
    if (std::ranges::find(going, number) == going.end())
      found.add(number, std::min(size, end - position_of(number, 0)));
  }
  return found;
}

std::optional<Inventory> load_inventory(Disk& disk, const Generation& generation) {
  const Result<std::string> content = read_small_file(disk, kInventoryName, kInventorySizeMax);
  if (!content || content->size() < sizeof(std::uint64_t)) return std::nullopt;
  const std::string_view packed = std::string_view(*content).substr(0, content->size() - sizeof(std::uint64_t));
  if (!content->ends_with(seal_of(packed))) return std::nullopt;
  Result<Inventory> inventory = unpack<Inventory>(packed);
  if (!inventory || inventory->generation != generation) return std::nullopt;
  return std::move(*inventory);
}

Task<Result<void>> save_inventory(Disk& disk, Inventory inventory) {
  std::string content = pack(inventory);
  content += seal_of(content);
  co_return co_await replace_file(disk, kInventoryName, std::move(content));
}

Result<bool> remove_inventory(Disk& disk) {
  const Result<void> removed = disk.remove_now(kInventoryName);
  if (!removed && removed.code() != ErrorCode::NotFound) return removed.error();
  return removed.ok();
}

}  // namespace mendfs::store
