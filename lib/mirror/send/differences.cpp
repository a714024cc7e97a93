#include "mirror/send/differences.h"

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/block/data.h"

namespace mendfs::mirror {
namespace {

constexpr int kMapAttemptsMax = 4;

}  // namespace

std::optional<SharedLayer> find_shared_layer(const protocol::Attributes& before, const protocol::Attributes& after) {
  const protocol::FileRef one = protocol::ref_of(before);
  const protocol::FileRef other = protocol::ref_of(after);
  std::uint64_t in_other = after.size;
  for (std::uint32_t j = 0; j < other.layer_count(); ++j) {
    in_other = other.limit_of(j, in_other);
    std::uint64_t in_one = before.size;
    for (std::uint32_t i = 0; i < one.layer_count(); ++i) {
      in_one = one.limit_of(i, in_one);
      if (one.number_of(i) == other.number_of(j)) return SharedLayer{i, j, std::min(in_one, in_other)};
    }
  }
  return std::nullopt;
}

Differences::Differences(client::Filesystem& files, const MaybeFile& before, const SeenFile& after)
    : files_(files), after_(after.attributes) {
  if (!before) return;
  before_ = before->attributes;
  if (const std::optional<SharedLayer> shared = find_shared_layer(before_, after_)) keep_ = shared->keep;
}

Task<Result<Stretch>> Differences::next(std::uint64_t offset) {
  for (; offset < keep_; offset = known_until_) {
    if (offset >= known_until_) MENDFS_CO_TRY_VOID(co_await map_from(offset));
    const std::uint64_t first = differing_.first_in(offset);
    if (first < known_until_) co_return Stretch{first, std::min(differing_.first_not_in(first), known_until_)};
  }
  co_return Stretch{offset, after_.size};
}

Task<Result<void>> Differences::map_from(std::uint64_t offset) {
  for (int attempt = 0; attempt < kMapAttemptsMax; ++attempt) {
    MENDFS_CO_TRY(const bool is_mapped, co_await try_to_map_from(offset));
    if (is_mapped) co_return Result<void>();
  }
  differing_.add(offset, keep_);
  known_until_ = keep_;
  co_return Result<void>();
}

Task<Result<bool>> Differences::try_to_map_from(std::uint64_t offset) {
  const std::optional<SharedLayer> shared = find_shared_layer(before_, after_);
  bool is_sure = shared.has_value();
  differing_.clear();
  known_until_ = keep_;
  const SharedLayer found = shared.value_or(SharedLayer());
  differing_.add(found.keep, keep_);
  const std::array<std::pair<protocol::Attributes*, std::size_t>, 2> sides{std::pair(&before_, found.above_in_before),
                                                                           std::pair(&after_, found.above_in_after)};
  for (const auto& [file, layer_count] : sides) {
    if (layer_count == 0) continue;
    const Result<client::DataMap> map = co_await files_.map_layers(*file, layer_count, offset);
    is_sure = is_sure && map.ok();
    if (!map.ok()) continue;
    differing_.add(map->data);
    known_until_ = std::min(known_until_, map->until);
  }
  // A merge or a migration may have moved blocks into a layer that was not asked for.
  for (const auto& side : sides) {
    MENDFS_CO_TRY(SeenFile now, co_await see_inode(files_, side.first->inode));
    is_sure = is_sure && protocol::ref_of(now.attributes) == protocol::ref_of(*side.first);
    *side.first = std::move(now.attributes);
  }
  co_return is_sure&& known_until_ > offset;
}

}  // namespace mendfs::mirror
