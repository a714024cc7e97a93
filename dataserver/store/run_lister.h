// Listings: of a range for rebuilds and handshakes, from the segments in their order; of files and of their data, from
// the index.
//
// Runs whose record head is damaged cannot be listed from their segment; the index knows that they exist, so they are
// listed as lost: whoever asks learns that there is something, and nobody takes them for blocks never written.
// Cuts whose record is damaged are listed from the index, too.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "dataserver/store/block_store.h"
#include "dataserver/store/segment_reader.h"
#include "dataserver/store/store_parts.h"

namespace mendfs::store {

/// What the index knows of a run's header.
RunHeader indexed_header(const StoreParts& parts, const ClassKey& key, const StoredRun& run, RunKind kind);
/// Then a damaged record of that kind has lost nothing.
inline bool is_all_in_index(RunKind kind) { return kind == RunKind::Hole || kind == RunKind::Unwritten; }

/// What still counts of a run record: the current runs that point to it, cuts applied.
Result<std::vector<StoredRun>> live_parts(StoreParts& parts, const RunHeader& header, Position position);
/// Brings into memory what live_parts() asks the index, without keeping the loop.
Task<void> load_live_parts(StoreParts& parts, RunHeader header);

class RunLister {
 public:
  explicit RunLister(StoreParts& parts) : parts_(parts) {}

  enum class Digests { With, Without };
  /// No `range`: of all ranges, and no cuts.
  Task<Result<Listed>> list(std::optional<Range> range, Version above, std::uint64_t cursor,
                            std::uint32_t run_count_max, Position cuts_from, Digests digests = Digests::With);
  Task<Result<Listed>> list_indexed_cuts(std::uint64_t cursor);
  Result<std::vector<FileCount>> list_files(InodeNumber after, std::size_t count_max);
  Result<std::optional<Layout>> find_layout(InodeNumber inode);
  Task<Result<DataBlocks>> list_data(InodeNumber inode, BlockIndex first, Striping step);

 private:
  struct Request {
    std::optional<Range> range;
    Version above;
    std::uint32_t run_count_max = 0;
    Position cuts_from = UINT64_MAX;
    Digests digests = Digests::With;
    Position end = 0;  // of the log, when the call began
    Listed listed;
    std::size_t dead_size = 0;  // of the pages in it
    bool wants(const StoredRun& run) const { return run.version > above && (!range || run.range == *range); }
  };
  bool worth_reading(SegmentNumber number, const SegmentSummary& summary, const Request& request) const;
  std::optional<SegmentNumber> next_to_read(SegmentNumber from, const Request& request) const;
  Task<Result<void>> list_record(Request* request, SegmentReader* reader, FoundRecord record);
  Result<void> list_successors(Request& request, const ClassKey& key, const StoredRun& run);
  Result<void> list_late_cut(Request& request, InodeNumber inode, std::uint64_t cut);
  Result<void> list_cuts(Request& request, const FoundRecord& record);
  Result<void> list_deletions(Request& request, const FoundRecord& record);
  Result<void> list_dead(Request& request, const FoundRecord& record);
  Result<Listed> list_indexed_dead(Listed listed, InodeNumber from);
  Task<Result<void>> list_unreadable(Request* request, FoundRecord damage);

  Error fail_for_index();

  struct IndexedRun {
    ClassKey key;
    StoredRun run;
  };
  Task<Result<std::vector<IndexedRun>>> find_indexed(Position begin, Position end);
  Task<Result<std::vector<InodeNumber>>> find_indexed_cuts(Position begin, Position end);
  struct Unreadable {
    std::vector<IndexedRun> runs;
    std::vector<InodeNumber> cut_files;
  };
  Task<Result<Unreadable>> find_unreadable(Position begin, Position end);
  Result<void> add_indexed(Unreadable& found, const RecordPrefix& prefix, ByteView head);

  StoreParts& parts_;
  // What the index had, when first asked, of each damaged place: later it can only have less. By begin and end, since
  // damage spreads to the records behind it.
  std::map<std::pair<Position, Position>, Unreadable> unreadable_;
};

}  // namespace mendfs::store
