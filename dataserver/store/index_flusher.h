// Puts the index on disk, so that a restart reads only the segments' tail again, and removes the segments that nothing
// needs any more once it is there.
//
// Order: segments first, then the inventory and the index that cover them, then away with the emptied segments:
// whenever the power goes, neither of the two names anything that is not there.
#pragma once

#include <optional>
#include <set>

#include "base/error.h"
#include "dataserver/store/store_parts.h"
#include "env/future.h"
#include "env/task.h"

namespace mendfs::store {

class IndexFlusher {
 public:
  explicit IndexFlusher(StoreParts& parts) : parts_(parts), flushed_(parts.env.loop) {}

  /// Everything written before the call is in the index on disk when it ends.
  Task<Result<void>> flush();
  bool due() const;
  /// See BlockStore::make_way_for_flush().
  Task<void> make_way();
  /// Nothing of it counts any more, or it has been written anew: the next flush removes it.
  void retire(SegmentNumber number) { retired_.insert(number); }
  bool is_retired(SegmentNumber number) const { return retired_.contains(number); }
  bool has_retired() const { return !retired_.empty(); }

 private:
  Task<void> run_flush();
  Task<Result<void>> flush_once();
  bool may_take_inventory() const;
  Task<Result<void>> take_inventory(std::set<SegmentNumber> going);
  Task<Result<void>> remove_segments(std::set<SegmentNumber> retired);
  void forget_former_ranges();
  Result<void> apply_checkpoint(const std::set<SegmentNumber>& retired);

  StoreParts& parts_;
  std::set<SegmentNumber> retired_;
  bool running_ = false;
  std::optional<Time> overtaken_at_;  // when a segment was first begun while the running flush synced the log
  bool has_tried_inventory_ = false;
  std::uint64_t flush_count_ = 0;
  Result<void> last_;
  Signal flushed_;
  Scope scope_;
};

}  // namespace mendfs::store
