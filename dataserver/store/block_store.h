// The block store of one dataserver: append-only segments of self-describing records are the truth, an index covers
// them and is rebuilt from them when lost (docs/internals/design.md, "A dataserver's store").
//
// What is quick is a plain call (it touches the kernel's page cache and the index); what may wait for the device is a
// Task. append() and find() are plain, so "read, merge, version, append" has no gap after its read.
// Written records survive a kill of the process when append() returns, and a power cut once durable() has passed the
// position it returned.
//
// After a failed write-out, or damage found in the index, the store refuses everything (Io, with the reason): the
// program ends, and its next start recovers, as after a reboot of the machine. One loop thread; one store per
// directory.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/error.h"
#include "block/run.h"
#include "block/types.h"
#include "dataserver/store/format/record_format.h"
#include "dataserver/store/format/superblock.h"
#include "dataserver/store/tables/client_activity.h"
#include "dataserver/store/tables/disk_timer.h"
#include "env/env.h"
#include "env/task.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"
#include "protocol/control/census.h"

namespace mendfs::store {

struct StoreOptions {
  std::string name = "dataserver";  // for sentences: "dataserver 3 (./datastore3)"
  // The next three are less on a small disk (store_sizes.h).
  std::uint64_t segment_size = 64u << 20;     // a segment is closed when it reaches it
  std::uint64_t reserve_size = 256u << 20;    // free space that writes of clients leave
  std::uint64_t index_flush_size = 8u << 20;  // of index changes in memory; a start after a kill redoes them
  std::uint64_t replay_size_max = 1u << 30;   // of segments that a restart reads again
  std::size_t cached_runs_max = 200'000;      // index entries in memory, about 150 bytes each
  std::uint64_t compaction_bytes_per_second = 64u << 20;
  Duration defragment_after = std::chrono::seconds(15);  // without an overwrite or a read of those 4 MiB
  Duration defragment_rest = std::chrono::hours(1);      // So long a rewritten span is left alone, but stays queued.
  /// An overwrite within a run makes two jumps. So 16 overwrites, at the least, cause one rewrite of 4 MiB.
  std::size_t defragment_jumps = 32;
  /// Segments with a smaller live share are emptied, and fuller ones on a full disk. It must be at least 0.5, since
  /// DeadBytes holds writers back while more bytes are dead than live.
  double compaction_live_max = 0.5;
};

using BlockState = protocol::BlockState;

/// Who may use the last of the disk.
enum class SpaceUse {
  Normal,   // writes of clients: nothing of the reserve
  Copies,   // forwards, repairs, rebuilds: five eighths of it
  Moves,    // compaction, which gains more than it takes: seven eighths
  Reserve,  // cuts, by which there is space again
};

/// A client's write found in the part of the log that was read again at the start.
struct SeenWrite {
  WriteId writer;
  Range range{};
  Version version;
};

/// What opening found.
struct Recovery {
  bool new_store = false;  // the directory was empty: a new generation
  bool rebooted = false;   // un-synced bytes may have been lost: behind its neighbours, not incomplete
  bool index_rebuilt = false;
  bool records_lost = false;  // durable records are damaged or gone: every range was marked incomplete, and saved
  std::uint64_t discarded_bytes = 0;  // un-synced ones of torn writes
  std::uint64_t replayed_runs = 0;
  Position end = 0;               // of the log
  std::string blob;               // of the last index flush, see set_flush_blob
  std::vector<SeenWrite> writes;  // since that blob, oldest first; the last million at most
};

/// Blocks in one state, as the index knows them, cuts applied. Absent ones have a version if a write was undone there.
struct Piece {
  BlockRun blocks;
  BlockState state = BlockState::Absent;  // Absent, Data, Hole or Lost
  std::uint64_t cut = 0;
  Version version;
};

enum class ReadWhat {
  Data,             // the bytes and their digests, unchecked: the receiver verifies
  VerifiedData,     // the bytes, compared with their digests
  VerifiedDigests,  // the same comparison, but only the digests are returned
  States,           // nothing is read: what the index names counts as Data
};

struct ReadWish {
  BlockRun blocks;
  ReadWhat what = ReadWhat::Data;
  InodeNumber layer = 0;           // the data number to read from, if it is not the file's own
  std::uint64_t limit = kEndless;  // as if it were cut there. Requires: all the blocks begin before it
};

/// Blocks in one state, as a reader sees them.
struct ReadPiece {
  BlockRun blocks;
  BlockState state = BlockState::Absent;  // Absent, Data, Hole, Lost or Bad
  std::uint64_t cut = 0;
  Version version;              // Bad: what the index names
  std::uint32_t last_size = 0;  // Data: stored and not cut bytes of the last block; zeros beyond
  std::vector<Digest> digests;  // Data: of B bytes each, cut bytes as zeros
  std::vector<Buffer> data;     // Data, unless only digests were asked for: B bytes for each block, in order
  std::uint32_t layer = 0;      // not set by the store: as in protocol::ReadRun
};

/// Blocks that fetch() has no run for.
struct FetchMiss {
  BlockRun blocks;
  BlockState state = BlockState::Absent;  // Absent or Bad
  std::uint64_t cut = 0;
  Version version;  // Bad: what the index names
};
struct Fetched {
  std::vector<Run> runs;  // Data, Hole, Lost; as stored, verified, split at block borders, not cut
  std::vector<FetchMiss> misses;
};

struct Listed {
  std::vector<RunSummary> runs;
  std::vector<protocol::CutRecord> cuts;
  std::vector<NumberPage> dead;  // they go with the cuts
  std::uint64_t cursor = 0;
  bool end = false;      // everything below position() of this moment has been listed
  bool damaged = false;  // a segment on the way could not be opened: runs may be missing from this listing
};

/// What is known of a file, whatever is here of it.
using FileCuts = protocol::CutRecord;

struct FileCount {
  InodeNumber inode = 0;
  std::uint64_t block_count = 0;  // of data, here, all copies; bytes already cut off may still count
};

/// Blocks that hold data.
struct DataBlocks {
  std::vector<BlockRun> runs;        // in order
  BlockIndex known_until = 0;        // UINT64_MAX: there are no more
  std::vector<BlockRun> holes = {};  // blocks that were made holes, in order
  bool has_drops = false;            // runs of the kind Unwritten lie among them
};

struct RemovedRuns {
  std::size_t count = 0;
  std::string cursor;  // where to go on; empty: that was all
};

enum class DamageMode { Flip, Zero, Truncate, Delete, Stale };
struct Damage {
  std::uint32_t byte = 0;  // offset in the block of the first byte that changed
  std::uint8_t old_value = 0;
  std::uint8_t new_value = 0;
  std::string what;  // a sentence: file and offset, or what was done
};

struct StoreSpace {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;    // of the disk, without the reserve
  std::uint64_t disk_id = 0;       // see DiskSpace
  std::uint64_t live_bytes = 0;    // of records that count
  std::uint64_t stored_bytes = 0;  // of all segments
  std::uint64_t run_bytes = 0;     // of the runs that count: of all ranges together
  std::uint64_t dead_bytes = 0;    // what compaction could give back
  std::uint64_t block_count = 0;   // of data that counts
  // See DiskSpace; without the reserve.
  std::uint64_t whole_disk_id = 0;
  std::uint64_t whole_free_bytes = 0;
};

class BlockStore {
 public:
  /// Opens the store in env.disk, making it if the directory is empty, and recovers. Refuses (Corruption, with what to
  /// do) when both superblocks are damaged or segments lie there without one.
  static Task<Result<std::unique_ptr<BlockStore>>> open(Env& env, StoreOptions options);
  ~BlockStore();

  /// Io, with the reason, once the store refuses everything.
  Result<void> usable() const;
  /// Ends with that reason, once the store has tried to save it for the next start. Call it once.
  Task<Error> failed();

  const Recovery& recovery() const;
  /// Requires: called once, when what it says is no longer needed.
  void forget_recovery();

  /// To be changed freely, then saved: nobody may be told of a change before save_superblock() has ended.
  Superblock& superblock();
  Task<Result<void>> save_superblock();
  /// Shorthands for handshakes and answers.
  const Generation& generation() const;
  /// Changes whenever un-synced bytes may have been lost.
  const Uuid& boot() const;

  // Writing.

  /// Stores the runs (checked: block/run.h, sizes; digests are the caller's promise) in one write. Each becomes current
  /// where nothing newer (cut, version) is; an equal one replaces what is there (that is how a repair heals), except
  /// that Lost never replaces Data. Runs that only drop blocks also get a little of a full disk. Returns the position
  /// to be durable past. NoSpace names the server; Malformed; Io.
  /// Copies that are more than a segment take several writes, so the first of them may be stored despite an error.
  Result<Position> append(std::span<const Run> runs, SpaceUse use);
  /// Records cuts and deletions of files; nothing is written when all is known already. The space comes back later.
  /// With `frees_space`, deletions of numbers without blocks here get the last of a full disk too.
  Result<Position> add_cuts(std::span<const protocol::CutRecord> records, bool frees_space = false);
  Result<Position> add_cuts(const protocol::CutRecord& record) { return add_cuts({&record, 1}); }
  /// Records that these numbers are dead. They count as deleted, and all else that is here of them goes later. Answers
  /// how many were news; nothing is written without any. Malformed.
  Result<std::uint64_t> add_dead(const NumberPage& numbers);

  /// End of what was written.
  Position position() const;
  /// Everything before it survives a power cut.
  Position durable() const;
  /// Ends once everything written before the call is durable; calls share write-outs.
  Task<Result<Position>> sync();

  /// The primary's word that all versions of its range up to `version` have been acknowledged or never will be, and are
  /// stored here. Durable, as watermark(), after the next sync().
  void set_committed(Range range, Version version);
  Version watermark(Range range) const;
  /// The greatest version of the range ever seen here.
  Version newest(Range range) const;

  // Reading. `blocks` always has the layout's slot count as its step.

  /// Whoever asks for these blocks right afterwards does not keep the loop waiting for the disk, where the index is.
  Task<void> load_index(InodeNumber inode, BlockRun blocks);
  Result<FileCuts> cuts(InodeNumber inode);
  Result<bool> is_dead(InodeNumber number);
  /// False: nothing is stored of these blocks. Much cheaper than find(), for data that is not being written.
  bool may_have(InodeNumber inode, const BlockRun& blocks);
  /// Covers every block asked for, in order.
  Result<std::vector<Piece>> find(InodeNumber inode, BlockRun blocks);
  /// Covers every block asked for, in order. Damage is a state, not an error.
  Task<Result<std::vector<ReadPiece>>> read(InodeNumber inode, BlockRun blocks, ReadWhat what);
  /// The same for several, wish by wish: the device fetches what they need side by side.
  Task<Result<std::vector<std::vector<ReadPiece>>>> read_all(InodeNumber inode, std::vector<ReadWish> wishes);
  /// The stored runs themselves, for another holder.
  Task<Result<Fetched>> fetch(InodeNumber inode, BlockRun blocks);
  /// End of the last byte of data that counts here; 0 when there is none. Of a range that this server has left, or has
  /// not caught up with since, only the other holders can tell what was written last.
  Result<std::uint64_t> extent(InodeNumber inode, const Layout& layout);
  /// The same, but at least `known`. Nothing: more than `runs_max` runs without data would have to be passed.
  /// The cuts in `unrecorded` count beside those that the store has.
  Result<std::optional<std::uint64_t>> extent_above(InodeNumber inode, const Layout& layout, std::uint64_t known,
                                                    std::uint64_t runs_max, const CutList& unrecorded = {});
  /// The first byte from `from` on that lies in this range and was never written here.
  Result<std::uint64_t> first_gap(InodeNumber inode, const Layout& layout, Range range, std::uint64_t from);

  /// Current runs of a range with a version above `above`, from `cursor` (0: the start) on, in the order of the
  /// segments. With them come the cuts on the way, and all from `cuts_from` on. Opens only segments that have such runs
  /// or cuts. May return few or none before the end. A block that is overwritten meanwhile is listed all the same, in
  /// one version or more; then its writer and digests may be missing.
  Task<Result<Listed>> list(Range range, Version above, std::uint64_t cursor, std::uint32_t run_count_max,
                            Position cuts_from = UINT64_MAX);
  /// The same without digests. It reads only the table of contents of a segment that has one, so a run whose head is
  /// damaged may be listed as it was written. fetch() finds the damage.
  Task<Result<Listed>> list_heads(Range range, Version above, std::uint64_t cursor, std::uint32_t run_count_max,
                                  Position cuts_from);
  /// The cuts and deletions of all files, and the dead numbers, from `cursor` (0: the start) on. Reads no segment.
  Task<Result<Listed>> list_cuts(std::uint64_t cursor);
  /// As list(), for all ranges in one walk, and without cuts.
  Task<Result<Listed>> list_all(std::uint64_t cursor, std::uint32_t run_count_max);
  /// Blocks of data of the range. What was cut counts until it is trimmed, a moment later.
  std::uint64_t block_count(Range range) const;
  /// What the range's runs take in the segments, likewise.
  std::uint64_t run_bytes(Range range) const;
  /// Files with an inode above `after`, at most `count_max`.
  Result<std::vector<FileCount>> list_files(InodeNumber after, std::size_t count_max);

  /// As protocol::SurveyRequest says. Malformed.
  Task<Result<protocol::SurveyReply>> survey(NumberPage in_use, InodeNumber from, InodeNumber until);

  /// The layout of a file of which something is here.
  Result<std::optional<Layout>> find_layout(InodeNumber inode);

  /// Every `step`-th block of the file from `first` on that holds data here, Lost included; some hundred runs at a
  /// time. Once it looks, it waits for nothing.
  Task<Result<DataBlocks>> list_data(InodeNumber inode, BlockIndex first, Striping step);

  Result<StoreSpace> space() const;
  /// Little but the reserve is left. Cheap: the disk is asked now and then.
  bool is_nearly_full();
  DiskTimes disk_times() const;

  // Housekeeping, which the store also does by itself when due.

  /// Told of each request of a client: all background work asks it for its pauses.
  ClientActivity& clients();
  /// A small text saved with each index flush and returned by the recovery, such as the window of writes seen.
  void set_flush_blob(std::function<std::string()> make);
  /// Makes the next start's replay begin here.
  Task<Result<void>> flush_index();
  /// Makes the next start cheap, here and for the other replicas. Does nothing if it is cheap, or if the disk is full.
  Task<Result<void>> shorten_tail();
  /// A flush cannot end while appends come faster than the disk syncs them. This then waits, for a second at most.
  Task<void> make_way_for_flush();
  /// Empties and removes what mostly dead segments there are now.
  Task<Result<void>> compact();
  /// Writes make dead bytes faster than compaction frees them (tables/dead_bytes.h).
  bool is_compaction_behind() const;
  /// Whoever has appended waits for this before it answers, which slows the writer down. Less than a second.
  Task<void> wait_for_compaction();
  /// Once runs of the kind Unwritten have dropped as much as a segment holds: compacts, and waits for that as above. So
  /// a merge does not fill the disk with dead bytes.
  Task<void> free_dropped();

  /// Forgets some runs of these ranges, from `cursor` (empty: the first) on. It lasts once the index is flushed.
  Task<Result<RemovedRuns>> remove_runs(std::vector<Range> ranges, std::string cursor);

  /// Really damages the stored bytes of a block, for `corrupt` and tests. NotFound when it has none here. The same
  /// `seed` chooses the same byte and value.
  Task<Result<Damage>> damage(InodeNumber inode, BlockRun block, DamageMode mode, std::uint64_t seed);

 private:
  class Impl;
  explicit BlockStore(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace mendfs::store
