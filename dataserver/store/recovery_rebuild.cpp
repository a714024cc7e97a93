// The part of the recovery that only a store without its index needs.
#include <algorithm>

#include "base/rare.h"
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/recovery.h"

namespace mendfs::store {

Task<Result<void>> StoreRecovery::rebuild() {
  KvBatch mark;
  mark.put(std::string(keys::kBuiltAnew), "");
  MENDFS_CO_TRY_VOID(parts_.kv->apply(mark));
  MENDFS_CO_TRY_VOID(co_await survey());
  check_inventory();
  co_return Result<void>{};
}

void StoreRecovery::check_inventory() {
  if (inventory_) {
    const SegmentSum found = inventory_->sum_of(sizes_);
    if (found == inventory_->sum) return;
    if (found.bytes < inventory_->sum.bytes) {
      parts_.env.log.error("segments of {} are missing or cut short: they lack {} bytes", parts_.options.name,
                           inventory_->sum.bytes - found.bytes);
      recovery_.records_lost = true;
      return;
    }
    // Old segments have come back, and may hide the lack of others.
    inventory_.reset();
  }
  // Numbers are given out one by one, so without a hole in them nothing was removed or lost.
  const SegmentNumber last_durable = durable_ == 0 ? 0 : segment_of(durable_ - 1);
  const SegmentNumber last = std::max(sizes_.empty() ? 0 : sizes_.rbegin()->first, last_durable);
  if (!has_old_index_vouched_ && sizes_.size() < last) doubt_all_ranges();
}

/// A range that is incomplete needs a complete replica, and there is none if all have lost their index. One that is
/// behind from the beginning takes all that the others have, and is complete then.
void StoreRecovery::doubt_all_ranges() {
  for (RangeState& range : parts_.superblock.ranges) {
    if (!range.complete) continue;
    range.behind = true;
    parts_.watermarks.erase(range.range);
  }
  if (!parts_.is_in_doubt()) return;
  rare_branch<"store: a start cannot tell whether segments are missing">();
  parts_.env.log.warn("{} cannot tell whether segments are missing: all of it is compared with the other replicas",
                      parts_.options.name);
}

}  // namespace mendfs::store
