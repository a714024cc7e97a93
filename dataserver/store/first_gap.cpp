#include "dataserver/store/first_gap.h"

#include <algorithm>
#include <vector>

#include "block/placement.h"

namespace mendfs::store {

Result<std::uint64_t> find_first_gap(StoreParts& parts, InodeNumber inode, const Layout& layout, Range range,
                                     std::uint64_t from) {
  MENDFS_TRY_VOID(parts.usable());
  MENDFS_TRY(const CutEntry* const found, parts.checked(parts.cuts->get(inode)));
  const CutEntry cut = *found;
  const std::uint64_t block_size = layout.block_size;
  const BlockRun first{first_in_range(from / block_size, range, layout), layout.striping(), 1};
  const ClassKey key = class_of(inode, first);
  const auto begin_of = [&](Unit unit) { return first.step.block_at(key.residue, unit) * block_size; };
  for (Unit unit = first.step.unit_of(first.first);;) {
    MENDFS_TRY(const std::vector<StoredRun> runs, parts.checked(parts.index->overlapping(key, unit, unit + 1)));
    if (runs.empty() || runs.front().kind == RunKind::Unwritten) return std::max(from, begin_of(unit));
    const StoredRun& run = runs.front();
    const std::uint64_t limit = cut.limit_for(run.cut);
    const std::uint32_t visible = count_before(key, run, limit);
    if (run.first + visible <= unit) return std::max(from, begin_of(unit));

    unit = run.first + visible;
    const std::uint64_t last = begin_of(unit - 1);
    const std::uint64_t last_size = run.last_size != 0 ? part_of(run, run.first, unit).own_last_size() : block_size;
    const std::uint64_t end = std::min(limit, last + last_size);
    if (end < last + block_size) return std::max(from, end);
  }
}

}  // namespace mendfs::store
