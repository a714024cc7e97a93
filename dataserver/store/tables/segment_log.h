// The segment files: where the next record goes, writing it, and making what was written durable.
//
// Records are appended to the newest segment; when it is full, or after a recovery, the next is begun. A segment never
// changes otherwise. Write-outs are shared: whoever asks while one is running waits for the next. While little is
// written between them the file is extended with zeros ahead, so that a write-out is of data alone, not of the file's
// size and extents too.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/buffer.h"
#include "base/error.h"
#include "dataserver/store/format/record_batch.h"
#include "dataserver/store/format/record_format.h"
#include "dataserver/store/format/segment_contents.h"
#include "dataserver/store/tables/disk_timer.h"
#include "env/env.h"
#include "env/future.h"
#include "env/task.h"

namespace mendfs::store {

constexpr const char* kSegmentDirectory = "segments";
std::string segment_file_name(SegmentNumber number);
/// The number in a name without its directory; nothing when it is no segment's.
std::optional<SegmentNumber> parse_segment_name(std::string_view name);
/// As Disk::sync_directory(), but waits while no descriptor is free.
Task<Result<void>> sync_names(Env& env, std::string directory);

class SegmentLog {
 public:
  /// `zeros_ahead`: how many are written at a time.
  SegmentLog(Env& env, std::uint64_t zeros_ahead)
      : env_(env), zeros_ahead_(zeros_ahead), timer_(env.loop), synced_(env.loop) {}

  /// The first append begins segment `next`. `previous_end`: of the segment before it; all up to there is durable.
  void start(const Generation& generation, SegmentNumber next, Position previous_end);

  /// Makes room for `size` bytes at the position it returns, in a new segment if this one would pass `segment_size`.
  /// A segment that ends gets a table of contents, unless that takes more than `room`.
  Result<Position> prepare(std::uint64_t size, std::uint64_t segment_size, std::uint64_t room);
  /// Writes both as one, at the position prepare() gave. After an error nothing of it counts.
  Result<void> write(RecordBatch& first, RecordBatch& second);
  Position end() const { return end_; }
  Position durable() const { return durable_; }

  /// Ends once everything written before the call is durable.
  Task<Result<Position>> sync();
  /// The same at once, blocking: for the little that came since the last sync(). Busy when a new segment's name is not
  /// yet durable, which only sync() can change.
  Result<void> sync_now();

  /// For reading; stays readable while held, even when removed.
  Result<std::shared_ptr<File>> file(SegmentNumber number);
  Task<Result<void>> remove(SegmentNumber number);
  /// Whether no more is written to it.
  bool closed(SegmentNumber number) const { return number != segment_of(end_) || current_ == nullptr; }
  /// The log times its syncs. Whoever reads a file times that.
  DiskTimer& timer() { return timer_; }

 private:
  struct Unsynced {
    SegmentNumber number = 0;
    std::shared_ptr<File> file;
  };
  Result<void> begin_segment();
  Result<void> cut_left_over();
  void extend_with_zeros();
  Task<void> run_sync();
  Task<Result<void>> write_out(std::vector<Unsynced> files);
  Result<void> write_at_end(std::span<const ByteView> pieces);
  Result<void> close_current(std::uint64_t room);

  Env& env_;
  std::uint64_t zeros_ahead_;
  DiskTimer timer_;
  std::uint64_t written_since_sync_ = 0;
  std::uint64_t segment_size_ = 0;
  Generation generation_;
  Position previous_end_ = 0;
  std::shared_ptr<File> current_;
  ContentsWriter contents_;  // of the current file
  Position end_ = 0;
  bool has_left_over_ = false;  // bytes of a failed write lie behind the end
  std::uint64_t written_since_writeback_ = 0;
  std::uint64_t zeros_end_ = 0;  // of the current file, if it is longer than what was written
  Position last_sync_ = 0;       // what the last write-out covered
  int small_syncs_ = 0;          // in a row

  Position durable_ = 0;
  std::vector<Unsynced> unsynced_;
  bool new_names_ = false;  // in the directory, not yet durable
  bool syncing_ = false;
  std::vector<Unsynced> in_flight_;  // files and names of the write-out under way
  bool names_in_flight_ = false;
  std::optional<Error> failure_;
  Signal synced_;

  struct OpenFile {
    SegmentNumber number = 0;
    std::shared_ptr<File> file;
  };
  std::list<OpenFile> open_files_;  // most recently used first
  Scope scope_;
};

}  // namespace mendfs::store
