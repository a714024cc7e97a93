// A user of one mount who writes, reads, syncs, cuts, clones, renames, removes and reopens files of its own, and checks
// all it reads against the oracle; other mounts read the same files through check_file(). When its machine dies, the
// next one takes its files over.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "env/env.h"
#include "tests/sim/cluster/kept_mount.h"
#include "tests/sim/models/journal.h"
#include "tests/sim/world/random.h"

namespace mendfs::sim {

struct WorkerOptions {
  std::uint32_t file_count = 2;
  std::uint32_t operation_count = 120;
  std::uint64_t file_size_max = 24 * 1024;
  std::uint32_t block_size = kBlockSizeDefault;  // to which some writes are aligned
  /// The owner of its files. Unless this is root, Users gives each further writer the next ID.
  std::uint32_t uid = 0;
  std::string client;  // what its mount calls itself
  /// Now and then removes a file that it goes on using.
  bool unlinks = false;
  bool clones = false;
  bool punches = false;
  /// The worker of its mount is killed, or upgraded, now and then.
  bool kills_workers = false;
  bool upgrades_workers = false;
  Duration pause_max = std::chrono::milliseconds(200);

  bool changes_workers() const { return kills_workers || upgrades_workers; }
};

/// Files that a dead worker left, and what its mount called itself.
struct Inheritance {
  std::vector<std::string> clients;  // all lives so far: an earlier one may have died before it had taken over
  Time died{};
  std::vector<Journal::File*> files;
};

class FileWorker {
 public:
  FileWorker(Env& env, client::Filesystem& filesystem, Journal& journal, std::string name, std::uint64_t seed,
             WorkerOptions options);
  FileWorker(const FileWorker&) = delete;
  FileWorker& operator=(const FileWorker&) = delete;

  /// Ends after its operations, with all files closed, or at the first failure.
  /// `kept`: the mount, with WorkerOptions::changes_workers().
  Task<void> run(Inheritance inheritance, KeptMount* kept = nullptr);
  bool finished() const { return finished_; }
  std::uint32_t operations_left() const { return operations_left_; }
  /// What it is doing, for the report of a run that does not end.
  const std::string& doing() const { return doing_; }

  /// Its machine dies now: tells the oracle what is in doubt, and leaves what still has a name. `all_delivered`:
  /// nothing is queued in the mount.
  std::vector<Journal::File*> die(bool all_delivered);

 private:
  struct Mine {
    Journal::File* file;
    client::HandleId handle = 0;
    InodeNumber made_as = 0;
    Layout made_in = {};
    bool removed = false;                // by us: it has no name any more
    bool lost_bytes = false;             // a write failed, and the size is not known
    std::size_t fenced_before = 0;       // sessions of this mount, when it was removed
    Time unlinked_at{};                  // when that began
    Time settled_at{};                   // when a flush or an fsync last succeeded
    Time fsync_at{};                     // the next one stands for what was written since; after an error for nothing
    bool gone = false;                   // removed, and deleted since: the session was lost for a while
    std::vector<Extent> unsettled = {};  // written since `settled_at`
    std::set<ErrorCode> close_errors = {};  // since the last fsync
    ErrorCode reported = ErrorCode::Ok;     // by the last fsync
    Time reported_at{};
    bool may_report_again = false;  // the worker died at that moment
    bool has_lost_queue = false;    // with a worker, and the oracle does not know yet

    bool is_known() const { return !gone && !lost_bytes; }
    Ranges unsettled_ranges() const { return ranges_of(file->layouts, unsettled); }
  };
  /// `model`: it is to be a clone with these bytes.
  Task<bool> create(const FileModel* model = nullptr, std::vector<Layout> layouts = {});
  Task<bool> clone(std::size_t source);
  Task<bool> fill_clone(Uuid offer, protocol::Attributes source, Mine& target);
  Task<bool> take_over(Journal::File* file);
  Task<bool> change_worker(KeptMount& kept);
  Task<bool> kill_worker_in_call(KeptMount& kept, Mine& mine);
  Task<bool> kill_worker_in_change(KeptMount& kept, Mine& mine);
  /// Returns the answer of the step, if that came first.
  Task<std::optional<bool>> break_off(Task<bool> step);
  Task<bool> kill_worker(KeptMount& kept);
  Task<bool> start_next_worker(KeptMount& kept);
  Task<bool> open_after_loss(Mine& mine);
  Task<bool> step(Mine& mine);
  Task<bool> step_of(Mine& mine);
  Task<bool> write(Mine& mine, bool aligned = false);
  Task<bool> write_at(Mine& mine, std::uint64_t offset, std::string bytes);
  Task<bool> read(Mine& mine);
  Task<bool> find_holes(Mine& mine);
  Task<bool> sync(Mine& mine);
  Task<bool> write_synced(Mine& mine);
  Task<bool> flush(Mine& mine);
  Task<bool> truncate(Mine& mine);
  Task<bool> truncate_to(Mine& mine, std::uint64_t size);
  Task<bool> punch(Mine& mine);
  Task<bool> change_mode(Mine& mine);
  Task<bool> reopen(Mine& mine);
  Task<bool> find_and_open(Mine& mine);
  Task<bool> rename(Mine& mine);
  Task<bool> unlink(Mine& mine);
  Task<bool> replace(Mine& mine);
  Task<bool> open(Mine& mine);
  Task<bool> learn_size(Mine& mine);
  Task<std::optional<protocol::Attributes>> find(Journal::File* file);
  void settled(Mine& mine, FileModel::Mark mark);
  /// Whether the mount may have given up a write that was not settled, and not have said so yet.
  bool may_have_given_up(const Mine& mine) const;
  void begin(std::string what);
  bool failed(Mine& mine, const char* what, const Error& error, bool is_repeated = false);

  Loop& loop_;
  Logger& log_;
  client::Filesystem& filesystem_;
  Journal& journal_;
  std::string name_;
  SimRandom random_;
  WorkerOptions options_;
  std::vector<Mine> mine_;
  std::vector<Journal::File*> inherited_;  // not taken over yet
  std::uint32_t operations_left_;
  std::uint64_t creations_ = 0;
  std::uint64_t renames_ = 0;
  bool finished_ = false;
  std::string doing_ = "nothing yet";
  Time doing_since_{};
};

/// What an open file tells of its holes must read as zeros to whoever knows of `seen`.
Task<Result<void>> check_holes(client::Filesystem& filesystem, Journal& journal, Journal::File& file,
                               client::HandleId handle, FileModel::Seen seen, std::string reader);

/// Opens a file by name on any mount, reads it whole and checks it. False: it failed, and the journal says how.
Task<bool> check_file(client::Filesystem& filesystem, Journal& journal, Journal::File& file, std::string reader,
                      bool looks_for_holes = true);

}  // namespace mendfs::sim
