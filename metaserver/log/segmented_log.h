// The command log of a single metaserver: segments in one folder of its disk (log_format.h).
//
// A segment gets its name once it is whole and all entries before it are durable, so damage anywhere but in the last
// segment is always a loss and stops the server; in the last one, damage at or below the greatest recorded sync point
// does. What a power cut left above it is dropped, and appends go on in a new segment.
//
// A disk that is full costs a batch or a while, never the log: also where space that was reserved does not suffice, as
// on btrfs and ZFS, or where a sync is the first to find that out.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "env/disk.h"
#include "env/loop.h"
#include "env/mutex.h"
#include "env/random.h"
#include "metaserver/log/log.h"
#include "metaserver/log/log_format.h"

namespace mendfs::metaserver {

constexpr std::uint64_t kLogSegmentSizeDefault = 16u << 20;

class SegmentedLog : public CommandLog {
 public:
  struct Options {
    std::string directory = "log";
    std::uint64_t segment_size = kLogSegmentSizeDefault;
  };
  /// The parts of the world it uses; they outlive it.
  struct World {
    Loop& loop;
    Disk& disk;
    Random& random;
    Logger& log;
  };

  /// Opens the log, making it if the folder is empty. Corruption names file and offset of damage that may not be
  /// dropped.
  static Task<Result<std::unique_ptr<SegmentedLog>>> open(World world, Options options);

  Task<Result<void>> append(LogIndex first, std::vector<std::string> entries) override;
  Task<Result<void>> make_room(std::vector<std::size_t> sizes) override;
  Task<Result<void>> sync(LogIndex index) override;
  LogIndex accepted() const override { return accepted_; }
  LogIndex durable() const override { return durable_; }
  /// Whether a sync has found the disk full, and is being repeated until there is space.
  bool waits_for_space() const { return doubts_ > 0; }
  LogIndex first() const override;
  /// The first entry of the last `count` segments, or of all.
  LogIndex first_of_last(std::size_t count) const;
  Result<std::vector<LogEntry>> read(LogIndex from, std::size_t size_max) override;
  Task<Result<void>> trim(LogIndex below) override;
  Task<Result<void>> drop_from(LogIndex from) override;
  Task<Result<void>> restart_at(LogIndex next) override;

 private:
  struct Segment {
    LogSegmentHeader header;
    std::shared_ptr<File> file;
    std::uint64_t end = kLogHeaderSize;  // where the next frame goes
  };
  /// Where a reader stands: entry `index` is at `offset` of its segment.
  struct Place {
    std::uint64_t segment = 0;
    LogIndex index = 0;
    std::uint64_t offset = 0;
  };

  SegmentedLog(World world, Options options)
      : world_(world), options_(std::move(options)), syncing_(world.loop), preparing_(world.loop) {}

  Result<void> recover();
  Result<Segment> open_segment(std::uint64_t number);
  Result<void> scan(Segment& segment, std::optional<LogIndex> last);
  Result<void> judge_tail(const Segment& segment, ByteView content);
  Result<void> write_batch(const Segment& segment, ByteView bytes);
  Task<Result<void>> remove_last_segment();
  Result<void> end_last_segment_before(LogIndex from);
  void end_at(LogIndex last);
  Task<Result<void>> begin_segment();
  Task<Result<void>> prepare_next();
  Task<void> prepare_next_early();
  void settle(LogIndex index, std::uint64_t left);
  void doubt(const Error& why);
  Result<void> write_doubtful();
  Task<void> sync_when_possible();
  Error fail(Error error);
  std::string path_of(std::uint64_t number) const { return options_.directory + "/" + log_segment_name(number); }

  World world_;
  Options options_;
  std::map<std::uint64_t, Segment> segments_;  // by number; the last is written to
  LogIndex accepted_ = 0;
  LogIndex durable_ = 0;
  std::uint64_t previous_ = 0;     // checksum of the last frame
  std::string unsynced_;           // the frames at the end of the last segment that are not known to be durable
  bool is_doubtful_ = false;       // whether the file still has them: they are to be written again
  std::uint64_t doubts_ = 0;       // syncs in a row that found no space
  std::uint64_t refused_end_ = 0;  // up to here the last segment may hold bytes of a batch that was refused
  bool tail_dropped_ = false;      // the last segment holds bytes beyond its end: never write there
  Mutex syncing_;
  std::shared_ptr<File> next_;  // zeros, durable, to become the next segment
  bool next_tried_ = false;     // to make it early, since the present segment began
  Mutex preparing_;
  std::optional<Error> failed_;  // once set, nothing is known about what is on the device
  std::optional<Place> reader_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
