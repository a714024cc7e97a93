// What a store does by itself: it flushes its index, trims, compacts and defragments, each when it is due and beside
// the others. Loop thread only.
#pragma once

#include <cstdint>
#include <string>

#include "base/error.h"
#include "dataserver/store/compactor.h"
#include "dataserver/store/defragmenter.h"
#include "dataserver/store/index_flusher.h"
#include "dataserver/store/store_parts.h"
#include "dataserver/store/tables/dead_bytes.h"
#include "env/future.h"
#include "env/mutex.h"
#include "env/task.h"

namespace mendfs::store {

class Housekeeper {
 public:
  /// The arguments outlive this object.
  Housekeeper(StoreParts& parts, RunReader& reader, IndexFlusher& flusher, FragmentQueue& fragments);

  /// Call it once the store is open.
  void start() { scope_.spawn(run()); }
  void on_appended(std::uint64_t size);
  void on_dropped(std::uint64_t size) {
    dropped_ += size;
    compactor_.owe(size);
  }

  // BlockStore explains the methods below.
  Task<Result<void>> shorten_tail();
  Task<Result<void>> compact();
  bool is_behind() const { return dead_.must_writers_wait() && compacting_.is_locked(); }
  Task<void> until_caught_up();
  Task<void> free_dropped();

 private:
  Task<void> run();
  Task<void> trim_beside();
  bool has_become_idle();
  bool is_time_to_compact(bool is_early);
  Task<void> reclaim();
  Task<void> defragment();
  Task<Result<bool>> trim_some();
  Task<Result<void>> compact_locked();
  void keep_spare();
  void log_problem(const Result<void>& done, std::string* last_problem);

  StoreParts& parts_;
  IndexFlusher& flusher_;
  DeadBytes dead_;
  Compactor compactor_;
  Defragmenter defragmenter_;
  Time next_walk_ = Time::min();  // over all segments, for compaction
  std::uint64_t appended_ = 0;    // since run() has looked
  std::uint64_t dropped_ = 0;     // since free_dropped() has waited
  Position seen_end_ = 0;         // of the log, when run() last looked
  Time idle_at_ = Time::min();    // unless the log grows
  Signal has_work_;
  Signal freed_;
  Mutex trimming_;
  Mutex compacting_;
  Mutex defragmenting_;
  std::string flush_problem_;
  std::string trim_problem_;
  std::string compaction_problem_;
  std::string defragment_problem_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::store
