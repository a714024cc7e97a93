// Gives space back: drops from the index what cuts have killed and all of dead numbers, writes what still counts of
// mostly dead segments anew at the end of the log, and retires those segments.
//
// A record whose head cannot be read stays where it is, and its segment with it, until it has been repaired. Data that
// cannot be read is moved as damage, but only if a later try fails too.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "dataserver/store/index_flusher.h"
#include "dataserver/store/room_to_move.h"
#include "dataserver/store/run_reader.h"
#include "dataserver/store/segment_reader.h"
#include "dataserver/store/store_parts.h"
#include "dataserver/store/tables/dead_bytes.h"
#include "env/task.h"

namespace mendfs::store {

class Compactor {
 public:
  Compactor(StoreParts& parts, RunReader& reader, IndexFlusher& flusher, const DeadBytes& dead)
      : parts_(parts), reader_(reader), flusher_(flusher), dead_(dead), room_(parts) {}

  /// Drops index entries of some thousand files with unprocessed cuts, or of a page of dead numbers. False: there are
  /// more.
  Task<Result<bool>> trim();
  struct Emptied {
    std::size_t count = 0;
    std::uint64_t dead_bytes = 0;
    bool lacks_room = false;  // for the next segment
  };
  /// Retires segments that are worth it, which the next index flush removes, until so much has been moved that their
  /// space should be freed first.
  Task<Result<Emptied>> empty_segments();
  /// A merge has made so many bytes dead. Fuller segments than usual are emptied until as much is freed.
  void owe(std::uint64_t size) { owed_ += size; }

 private:
  void look_at_space();
  bool owes_much() const;
  /// How long to leave the loop to others.
  Duration breath() const;
  /// The same after records were moved, for the device too.
  Duration pause() const;
  /// What moving so many bytes adds to the pauses.
  Duration time_for(std::uint64_t size) const;
  /// Ends early when there are too many dead bytes.
  Task<void> rest(Duration duration);
  Task<Result<void>> trim_files(std::vector<InodeNumber> inodes);
  Result<std::string> trim_runs(InodeNumber inode, const CutEntry& cut, const std::string& cursor);
  Task<Result<bool>> sweep();
  Task<Result<void>> sweep_page(NumberPage dead);
  Result<void> sweep_numbers(InodeNumber from, InodeNumber until);
  Task<Result<void>> end_sweeps();
  bool is_worth_emptying(SegmentNumber number, const SegmentSummary& summary) const;
  std::vector<SegmentNumber> worth_emptying() const;
  Task<Result<Emptied>> empty_some(bool borrows);
  std::optional<std::uint64_t> least_to_borrow() const;
  bool fits_with_spare(std::uint64_t size) const;
  std::uint64_t with_index(std::uint64_t size) const;
  Task<std::optional<std::uint64_t>> size_to_move(SegmentNumber number);
  Task<Result<void>> empty_and_remove(Emptied* emptied);
  Task<Result<bool>> empty_segment(SegmentNumber number);
  /// `write` appends one record that is moved, and puts it into the index.
  template <class Write>
  Result<void> append_moved(Write write);
  Task<Result<bool>> move_run(std::shared_ptr<File> file, FoundRecord record);
  enum class AfterReadError { Leave, ReadAgain, MoveDamage };
  AfterReadError note_read_error(Position record);
  Result<void> move_cuts(const FoundRecord& record);
  Result<void> move_dead(const FoundRecord& record);
  Task<Result<void>> move_unreadable_dead(SegmentNumber number);
  Result<void> keep_deletions(const FoundRecord& record, std::vector<InodeNumber>& deleted);
  Task<Result<void>> move_deletions(std::vector<InodeNumber> inodes);

  StoreParts& parts_;
  RunReader& reader_;
  IndexFlusher& flusher_;
  const DeadBytes& dead_;
  RoomToMove room_;
  bool is_borrowing_ = false;  // this round has the spare file
  double live_max_ = 0;
  std::uint64_t owed_ = 0;
  bool has_swept_ = false;  // entries, since the last sweep that left nothing to do
  /// Up to this one, nobody knows how many of the bytes of deletions still count.
  SegmentNumber unsure_until_ = 0;
  /// A segment with live records that cannot be read.
  struct Stuck {
    std::optional<std::uint64_t> kept_bytes;  // after the last try; repairs and deletions make them fewer
    Time next_try = Time::min();              // even if they stay the same
    std::map<Position, Time> first_errors;    // of records whose data could not be read
  };
  std::map<SegmentNumber, Stuck> stuck_;
  std::set<SegmentNumber> damaged_;  // the spare file is not borrowed for these
  struct Measured {
    std::uint64_t kept_bytes = 0;  // when it was measured
    std::uint64_t size_to_move = 0;
  };
  std::map<SegmentNumber, Measured> measured_;
  /// What moves have written into a segment beyond what counts there: sync points, and fields of newer levels. The next
  /// move would write as much again. If it counted as a gain, the same records would be moved for ever.
  std::map<SegmentNumber, std::uint64_t> overhead_;
};

}  // namespace mendfs::store
