// What the parts of a block store share: its files, its index, its counts, and the reason why it works no more.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "dataserver/store/block_store.h"
#include "dataserver/store/format/record_batch.h"
#include "dataserver/store/format/segment_summary.h"
#include "dataserver/store/format/superblock.h"
#include "dataserver/store/store_sizes.h"
#include "dataserver/store/tables/client_activity.h"
#include "dataserver/store/tables/cut_table.h"
#include "dataserver/store/tables/run_index.h"
#include "dataserver/store/tables/segment_log.h"
#include "dataserver/store/tables/segment_table.h"
#include "dataserver/store/tables/space_guard.h"
#include "env/env.h"
#include "env/future.h"
#include "env/mutex.h"
#include "env/task.h"

namespace mendfs::store {

constexpr const char* kIndexName = "index";

/// What a record counts for in its segment. It is the same at each level: a record may be written at one, and released
/// at the next.
std::uint64_t counted_size(InodeNumber inode, const CutEntry& entry);
std::uint64_t counted_size(const NumberPage& dead);

/// Saved with each index flush: everything before `position` is durable and in the index.
struct Checkpoint {
  Generation generation;
  Position position = 0;
  std::vector<Watermark> watermarks;
  std::string blob;
  template <class V>
  void fields(V& v) {
    v("generation", generation);
    v("position", position);
    v("watermarks", watermarks);
    v("blob", blob);
  }
};

struct StoreParts {
  StoreParts(Env& environment, StoreOptions given, std::uint64_t disk_size);

  /// The reason of an earlier failure, if any.
  Result<void> usable() const;
  /// From now on everything is refused for this reason. `index_is_damaged`: the next start builds it anew.
  void fail(const Error& why, bool index_is_damaged);
  /// See BlockStore::failed().
  Task<Error> failed();
  /// An error of the index ends the store; one that is damaged or cannot be read is built anew at the next start.
  template <class T>
  Result<T> checked(Result<T> result) {
    if (!result) fail(result.error(), result.code() == ErrorCode::Corruption || result.code() == ErrorCode::Io);
    return result;
  }

  Task<Result<void>> save_superblock();
  /// Runs `work`, which gives back what it takes, with the space of the spare file. NoSpace: other work has it.
  Task<Result<void>> with_spare(Task<Result<void>> work);
  /// NoSpace while that runs: nothing new may take the space.
  Result<void> check_not_lent() const;

  bool has_room(std::uint64_t size, SpaceUse use) const;
  /// Writes a batch as one; a sync record rides in front when there is news.
  Result<void> write(RecordBatch& batch, SpaceUse use);
  /// Begins the next segment if the newest is larger than one may be now.
  Result<void> close_large_segment();
  /// Begins the next segment now.
  Result<void> close_segment();
  /// Tells `space` what the index takes.
  void measure_index();
  /// Makes a written run current where it prevails and no cut hides it.
  Result<void> index_run(const RunHeader& header, Position position, std::size_t meta_size);
  /// Writes what is known of a file's cuts now, in a record of its own.
  Result<void> write_cuts(InodeNumber inode, CutEntry entry);
  /// Replaces a file's cuts, because of the record at `position`.
  Result<void> index_cuts(InodeNumber inode, CutEntry entry, Position position);
  /// Writes that up to kDeletionsMax files are deleted, and their bytes nowhere else. Answers the position of the
  /// record.
  Result<Position> write_deletions(std::span<const InodeNumber> inodes);
  /// The files are deleted from here on, because of the record at `position`.
  Result<void> index_deletions(std::span<const InodeNumber> inodes, Position position);
  /// Writes all dead numbers of a page, in a record of their own. Requires: those from before are among them.
  Result<void> write_dead(NumberPage numbers);
  /// Replaces a page of dead numbers, because of the record at `position`.
  Result<void> index_dead(DeadEntry entry, Position position);
  /// The record of this entry counts no more.
  void release_cuts(InodeNumber inode, const CutEntry& entry);
  /// Before the key-value store is read beside `index`, or a checkpoint of it is made.
  Result<void> complete_index() { return checked(index->write_pending()); }
  /// For a checkpoint. The summaries count as saved afterwards.
  void add_changed_summaries(KvBatch& batch);
  void account(const RunChange& change);
  /// What to tell the index with a change that comes from the record at `position`.
  Position advance_index_end(Position position);

  Task<Result<Position>> sync();
  std::vector<Watermark> watermark_list() const;
  /// Whether a range has yet to be compared with the other replicas from its beginning.
  bool may_lack_segments() const;
  /// Afterwards nobody knows, without the index, which segments there should be.
  Task<Result<void>> drop_inventory();

  Env& env;
  StoreOptions options;
  StoreSizes sizes;
  Superblock superblock;
  std::unique_ptr<Kv> kv;
  std::unique_ptr<RunIndex> index;
  std::unique_ptr<CutTable> cuts;
  SegmentLog log;
  SegmentTable segments;
  SpaceGuard space;
  std::map<Range, Version> committed;   // as told
  std::map<Range, Version> watermarks;  // durable
  Position index_end = 0;               // the index has seen the log up to here
  Position flushed = 0;                 // a restart replays from here
  Position moved_end = 0;               // no listing ends before it: records have gone, and their successors lie below
  bool has_inventory = false;           // on the disk
  ClientActivity clients;
  std::function<std::string()> make_blob;
  std::set<std::string> unreadable_places;  // those logged
  std::uint64_t filled_reads = 0;           // that got filler in the place of some bytes (segment_bytes.h)

 private:
  Task<void> save_failure();
  Task<Result<void>> until_saved(Task<Result<void>> work);
  Task<Result<void>> lend_spare(Task<Result<void>> work);
  Result<Position> prepare(std::uint64_t size, std::uint64_t segment_size);
  Result<void> release_old_cuts(InodeNumber inode);
  std::uint64_t space_left_by(SpaceUse use) const;

  std::optional<Error> failure_;
  Position recorded_durable_ = 0;                 // by the newest sync record
  std::map<Range, Version> recorded_watermarks_;  // by the newest one that a full disk has got
  SegmentNumber recorded_in_ = 0;                 // where that one is
  Mutex saving_;
  Mutex lending_;
  std::pair<Promise<Error>, Future<Error>> failed_;
  Scope scope_;
};

}  // namespace mendfs::store
