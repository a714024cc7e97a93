// Opening: what the segments, the superblock and the index say is brought together again after whatever happened.
//
// The index remembers a position of the log; what lies behind it is read again (twice: first the heads alone, to learn
// how far the log was durable, then everything). Bytes that are no record are judged by where they lie:
//
//   before the newest recorded sync point       damage: every range is marked incomplete, and mended by a rebuild
//   behind it, after a reboot of the machine    a write that the power cut tore: discarded
//   behind it, and the file ends within it      a write that a kill tore: discarded
//   behind it otherwise                         damage
//
// Then a void record is laid over them, so that they are judged once. A segment ends where only zeros follow
// (segment_tail.h); the rest of its file is cut off.
//
// Without the index, the segments before the newest known sync point are read once, or only their tables of contents
// (format/segment_contents.h). The inventory (format/inventory.h) says whether segments are missing. If there is none,
// all ranges are compared with the other replicas. What is above the watermarks is compared in any case.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "dataserver/store/block_store.h"
#include "dataserver/store/segment_reader.h"
#include "dataserver/store/store_parts.h"

namespace mendfs::store {

class StoreRecovery {
 public:
  StoreRecovery(StoreParts& parts, bool index_is_damaged) : parts_(parts), index_is_damaged_(index_is_damaged) {}

  Task<Result<Recovery>> run();

 private:
  struct Gap {
    Position position = 0;
    std::uint64_t size = 0;
    bool unfinished = false;  // see FoundRecord
  };

  Task<Result<void>> open_superblock();
  Task<Result<void>> find_segments();
  Result<void> open_index();
  Result<void> reset_index(std::string_view why);
  Result<void> read_checkpoint();
  /// Whether the index may name what a power cut has taken, or what is gone.
  std::string_view why_index_is_unusable() const;
  void look_for_known();
  Result<void> adopt_summaries();
  Task<Result<void>> survey();
  Task<Result<void>> survey_segment(SegmentNumber number);
  Result<void> survey_record(const FoundRecord& record);
  Result<void> check_begin(const FoundRecord& record);
  bool expect_segment_before(Position end);
  void expect_end(Position end);
  Task<Result<void>> write_tail_again();
  Task<Result<void>> replay();
  Task<Result<void>> replay_segment(SegmentNumber number);
  Task<Result<bool>> has_torn_data(SegmentReader* reader, const FoundRecord* record);
  Result<void> replay_record(const FoundRecord& record);
  Result<void> replay_run(const FoundRecord& record);
  Task<Result<void>> flush_replayed();
  Task<Result<void>> count_runs();
  Result<void> replay_cuts(const FoundRecord& record);
  Result<void> replay_deletions(const FoundRecord& record);
  Result<void> replay_dead(const FoundRecord& record);
  bool is_torn(const Gap& gap) const;
  Task<Result<void>> save_losses();
  Task<Result<void>> judge_gaps();
  Task<Result<void>> close_gap(Gap gap);
  Result<void> lay_void(File& file, const Gap& gap);
  Position kept_until() const;
  void begin_new_boot();
  Task<Result<Position>> sync_found();
  bool note_ranges();
  Task<Result<void>> finish();
  Task<Result<void>> mark_new_index();
  std::uint64_t size_with_contents(SegmentNumber number) const;
  std::uint32_t first_offset(SegmentNumber number) const;
  Result<std::shared_ptr<File>> open_segment(SegmentNumber number);
  bool log_progress(std::string_view what, SegmentNumber number);
  Uuid random_id();

  // Only a store without its index needs these.
  Task<Result<void>> rebuild();
  Task<Result<void>> replay_durable();
  Task<Result<bool>> replay_at_once(SegmentNumber number);
  Task<Result<void>> note_progress();
  void check_inventory();
  void distrust_ranges();

  StoreParts& parts_;
  bool index_is_damaged_;
  Recovery recovery_;
  std::map<SegmentNumber, std::uint64_t> sizes_;           // of the files there are, up to the end of their records
  std::map<SegmentNumber, SegmentSummary> known_;          // as of the index's last flush
  std::map<SegmentNumber, std::uint64_t> contents_sizes_;  // of those surveyed that end with a table of contents
  bool are_counts_stale_ = false;                          // the index has changed since known_ was counted
  Position replay_from_ = 0;
  Position durable_ = 0;                           // newest known sync point
  Position last_intact_ = 0;                       // position of the last intact record
  std::map<SegmentNumber, Position> intact_ends_;  // of the last intact record of each segment surveyed
  std::set<Position> breaks_;                      // a power cut may have taken records here, and left no gap
  std::optional<Inventory> inventory_;
  bool has_old_index_vouched_ = false;  // the discarded index has named the segments that should be there
  std::vector<Gap> gaps_;
  std::set<SegmentNumber> with_gaps_;  // found before the index was reset; their tables of contents would hide them
  Time progress_logged_{};
  std::uint64_t records_seen_ = 0;
};

}  // namespace mendfs::store
