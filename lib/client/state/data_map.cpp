#include "client/state/data_map.h"

#include <algorithm>
#include <vector>

#include "block/hole_size.h"
#include "block/placement.h"

namespace mendfs::client {
namespace {

std::uint64_t first_byte_of(BlockIndex block, const Layout& layout) {
  return block > UINT64_MAX / layout.block_size ? UINT64_MAX : block * layout.block_size;
}

/// Between the stripes of a run lie those of other ranges, which were mostly written with them. So where the stripes
/// are single blocks, or too many, all between them counts as data.
void add_run(DataMap& map, BlockRun run, const Layout& layout) {
  constexpr std::uint32_t kStripesMax = 256;
  const bool by_stripe = layout.stripe_blocks > 1 && run.count / layout.stripe_blocks <= kStripesMax;
  for (std::uint32_t done = 0, count = 0; done < run.count; done += count) {
    const BlockIndex first = run.at(done);
    count = run.count - done;
    if (by_stripe) count = std::min(count, static_cast<std::uint32_t>(layout.striping().stripe_end(first) - first));
    map.data.add(hole_unit_before(first_byte_of(first, layout)),
                 hole_unit_after(first_byte_of(run.at(done + count - 1) + 1, layout)));
  }
}

}  // namespace

DataMap join_maps(std::span<const protocol::MapReply> answers, const Layout& layout, BlockIndex first) {
  DataMap map;
  map.until = UINT64_MAX;
  std::vector<bool> is_known(layout.slot_count);
  for (const protocol::MapReply& answer : answers) {
    for (const protocol::RangeMap& range : answer.ranges) {
      const std::uint32_t column = column_of(range.range);
      if (column >= layout.slot_count || range.range != range_at(column, layout.ring)) continue;
      is_known[column] = true;
      if (range.known_until != protocol::RangeMap::kAll)
        map.until = std::min(map.until, hole_unit_before(first_byte_of(range.known_until, layout)));
      for (const BlockRun& run : range.data) add_run(map, run, layout);
    }
  }
  const std::uint64_t begin = hole_unit_before(first_byte_of(first, layout));
  map.is_sure = std::find(is_known.begin(), is_known.end(), false) == is_known.end();
  if (!map.is_sure || map.until <= begin) {
    map.data.add(begin, UINT64_MAX);
    map.until = UINT64_MAX;
  }
  return map;
}

}  // namespace mendfs::client
