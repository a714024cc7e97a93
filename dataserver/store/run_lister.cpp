#include "dataserver/store/run_lister.h"

#include <algorithm>

#include "base/page_size.h"
#include "base/rare.h"
#include "block/hole_size.h"
#include "block/placement.h"
#include "dataserver/store/format/index_keys.h"
#include "dataserver/store/run_reader.h"
#include "dataserver/store/segment_walk.h"

namespace mendfs::store {
namespace {

/// One call reads at most so many records, so that it never keeps others waiting for long.
constexpr std::size_t kRecordsPerCall = 1024;
/// Beside these it passes so many unwanted rows of tables of contents. The next call would read the table again.
constexpr std::size_t kRowsPerCall = 32'768;
/// On a busy disk it ends sooner, long before whoever asked has given up.
constexpr auto kCallTimeMax = std::chrono::seconds(1);
/// The same for files with cuts, of which one record may name many.
constexpr std::size_t kCutsPerCall = 1024;
/// One page of files ends, at the next file, after so many index entries.
constexpr std::size_t kEntriesPerPage = 20'000;
/// Index entries looked at between two breaths.
constexpr std::size_t kEntriesPerStep = 4096;
/// Of one file, looked at in one call: Kv::load() brings so many into memory.
constexpr std::size_t kDataEntriesPerCall = 256;
/// In a cursor of cuts: these are done, and the rest of it says where the dead numbers go on.
constexpr std::uint64_t kAtDeadNumbers = NumberPage::kNumbersEnd;

/// The layout of a file of which the index knows a run.
Layout layout_of(const Superblock& superblock, const ClassKey& key, const StoredRun& run) {
  Layout layout;
  layout.ring = superblock.ring_of(run.range);
  layout.slot_count = run.step.columns();
  layout.stripe_blocks = run.step.stripe_blocks();
  layout.start = (column_of(run.range) + layout.slot_count - key.residue % layout.slot_count) % layout.slot_count;
  layout.block_size = run.block_size();
  if (const HolderList* const list = superblock.lists.find(run.range)) layout.copy_count = list->copy_count;
  return layout;
}

/// Goes on to the record at `position`. A table that has none there is given up.
std::optional<FoundRecord> find_in_contents(std::optional<ContentsReader>& contents, Position position) {
  while (contents && contents->next() && contents->prefix().position <= position) {
    const RecordPrefix& prefix = contents->prefix();
    if (prefix.position == position)
      return FoundRecord{position, prefix.record_size(), true, false, prefix, contents->head()};
  }
  contents.reset();
  return std::nullopt;
}

bool is_unwanted(const FoundRecord& record, const auto& request) {
  if (record.prefix.type != RecordType::Run) return record.prefix.type == RecordType::Sync;
  const Result<RunHeader> header = decode_run(record.prefix, record.head);
  return header && !request.wants(stored_run(*header, record.position));
}

}  // namespace

RunHeader indexed_header(const StoreParts& parts, const ClassKey& key, const StoredRun& run, RunKind kind) {
  RunHeader header;
  header.kind = kind;
  if (kind == RunKind::Data || kind == RunKind::Lost) header.last_size = run.own_last_size();
  header.inode = key.inode;
  header.layout = layout_of(parts.superblock, key, run);
  header.blocks = blocks_of(key, run);
  header.cut = run.cut;
  header.version = run.version;
  return header;
}

Result<std::vector<StoredRun>> live_parts(StoreParts& parts, const RunHeader& header, Position position) {
  const ClassKey key = class_of(header.inode, header.blocks);
  const StoredRun whole = stored_run(header, position);
  MENDFS_TRY(const CutEntry* const cut, parts.checked(parts.cuts->get(header.inode)));
  const std::uint32_t visible = count_before(key, whole, cut->limit_for(header.cut));
  std::vector<StoredRun> live;
  if (visible == 0) return live;
  MENDFS_TRY(const std::vector<StoredRun> current,
             parts.checked(parts.index->overlapping(key, whole.first, whole.first + visible)));
  for (const StoredRun& run : current) {
    if (run.position != position) continue;
    live.push_back(part_of(run, run.first, std::min(run.end(), whole.first + visible)));
  }
  return live;
}

Task<void> load_live_parts(StoreParts& parts, RunHeader header) {
  co_await parts.cuts->load(header.inode);
  const Result<const CutEntry*> cut = parts.cuts->get(header.inode);
  if (!cut) co_return;  // live_parts() meets the error too
  const ClassKey key = class_of(header.inode, header.blocks);
  const StoredRun whole = stored_run(header, 0);
  const std::uint32_t visible = count_before(key, whole, (*cut)->limit_for(header.cut));
  if (visible > 0) co_await parts.index->load(key, whole.first, whole.first + visible);
}

bool RunLister::worth_reading(SegmentNumber number, const SegmentSummary& summary, const Request& request) const {
  if (!request.range) return summary.kept_bytes() > 0;
  return (summary.has_cuts && number >= segment_of(request.cuts_from)) ||
         summary.newest(*request.range) > request.above;
}

std::optional<SegmentNumber> RunLister::next_to_read(SegmentNumber from, const Request& request) const {
  if (request.range && parts_.segments.newest(*request.range) <= request.above)
    from = std::max(from, segment_of(request.cuts_from));
  const auto& all = parts_.segments.all();
  for (auto next = all.lower_bound(from); next != all.end() && next->first <= segment_of(request.end); ++next)
    if (worth_reading(next->first, next->second, request)) return next->first;
  return std::nullopt;
}

Task<Result<Listed>> RunLister::list(std::optional<Range> range, Version above, std::uint64_t cursor,
                                     std::uint32_t run_count_max, Position cuts_from, Digests digests) {
  MENDFS_CO_TRY_VOID(parts_.usable());
  Request request;
  request.range = range;
  request.above = above;
  request.run_count_max = std::max(run_count_max, 1u);
  request.cuts_from = cuts_from;
  request.digests = digests;
  const Position end = request.end = parts_.log.end();
  std::size_t records = 0;
  std::size_t rows = 0;
  const Time deadline = parts_.env.loop.now() + kCallTimeMax;
  const auto is_enough = [&] {
    if (records > 0 && parts_.env.loop.now() >= deadline) return true;
    const Listed& listed = request.listed;
    return listed.runs.size() >= request.run_count_max || listed.cuts.size() >= page_size(kCutsPerCall) ||
           records >= page_size(kRecordsPerCall) || request.dead_size >= kListedPagesSizeMax;
  };
  while (cursor < end && !is_enough()) {
    const std::optional<SegmentNumber> next = next_to_read(segment_of(cursor), request);
    if (!next) {
      cursor = end;
      break;
    }
    const SegmentNumber number = *next;
    const std::uint64_t size = number == segment_of(end) ? offset_of(end) : parts_.segments.at(number).size;
    const Result<std::shared_ptr<File>> file = parts_.log.file(number);
    if (!file && file.code() != ErrorCode::NotFound) co_return file.error();
    if (!file) request.listed.damaged = true;
    cursor = std::max(cursor, position_of(number, 0));
    if (file) {
      SegmentReader reader(parts_, *file, number, size);
      std::optional<ContentsReader> contents;
      if (digests == Digests::Without && number != segment_of(end)) {
        MENDFS_CO_TRY(contents, co_await read_contents(parts_, *file, number));
      }
      while (!is_enough()) {
        std::optional<FoundRecord> record = find_in_contents(contents, cursor);
        if (!record) {
          MENDFS_CO_TRY(record, co_await reader.at(offset_of(cursor)));
        }
        if (!record) break;
        cursor += record->size;
        if (contents && is_unwanted(*record, request) && ++rows < page_size(kRowsPerCall)) continue;
        ++records;
        if (record->intact) {
          MENDFS_CO_TRY_VOID(co_await list_record(&request, &reader, std::move(*record)));
        } else {
          MENDFS_CO_TRY_VOID(co_await list_unreadable(&request, std::move(*record)));
        }
      }
      if (offset_of(cursor) < size) break;
    }
    cursor = number == segment_of(end) ? end : position_of(number + 1, 0);
  }
  request.listed.cursor = cursor;
  // What compaction took away meanwhile, before it was reached here, has its successors behind the end.
  request.listed.end = cursor >= end && cursor >= parts_.moved_end;
  co_return std::move(request.listed);
}

Task<Result<void>> RunLister::list_record(Request* request, SegmentReader* reader, FoundRecord record) {
  if (record.prefix.type == RecordType::Cuts) co_return list_cuts(*request, record);
  if (record.prefix.type == RecordType::Deletions) co_return list_deletions(*request, record);
  if (record.prefix.type == RecordType::Dead) co_return list_dead(*request, record);
  if (record.prefix.type != RecordType::Run) co_return Result<void>{};
  const Result<RunHeader> header = decode_run(record.prefix, record.head);
  if (!header) co_return co_await list_unreadable(request, std::move(record));
  const StoredRun whole = stored_run(*header, record.position);
  if (!request->wants(whole)) co_return Result<void>{};
  co_await load_live_parts(parts_, *header);
  // Nothing waits between these three, or a run that is replaced or cut meanwhile would be in none of them.
  MENDFS_CO_TRY_VOID(list_successors(*request, class_of(header->inode, header->blocks), whole));
  MENDFS_CO_TRY_VOID(list_late_cut(*request, header->inode, header->cut));
  MENDFS_CO_TRY(const std::vector<StoredRun> live, live_parts(parts_, *header, record.position));
  if (live.empty()) co_return Result<void>{};
  if (request->digests == Digests::Without) {
    for (const StoredRun& part : live) request->listed.runs.push_back({part_header(*header, part), {}});
    co_return Result<void>{};
  }
  // Damaged digests are passed on as they are: fetch() finds that their blocks do not fit.
  MENDFS_CO_TRY(const std::vector<Digest> digests, co_await reader->stored_digests(&record));
  if (digests.size() != record.prefix.digest_count) co_return co_await list_unreadable(request, std::move(record));
  for (const StoredRun& part : live) {
    RunSummary& summary = request->listed.runs.emplace_back();
    summary.header = part_header(*header, part);
    if (header->kind == RunKind::Data)
      summary.digests.assign(digests.begin() + part.skip, digests.begin() + part.skip + part.count);
  }
  co_return Result<void>{};
}

/// What has replaced `run` during this call lies behind the end. To wait for a call in which nothing is replaced could
/// take for ever.
Result<void> RunLister::list_successors(Request& request, const ClassKey& key, const StoredRun& run) {
  if (parts_.log.end() == request.end) return {};
  MENDFS_TRY(const std::vector<StoredRun> current,
             parts_.checked(parts_.index->overlapping(key, run.first, run.end())));
  for (const StoredRun& successor : current) {
    if (successor.position < request.end) continue;
    rare_branch<"store: a run is replaced while it is listed">();
    const StoredRun part =
        part_of(successor, std::max(successor.first, run.first), std::min(successor.end(), run.end()));
    request.listed.runs.push_back({indexed_header(parts_, key, part, part.kind), {}});
  }
  return {};
}

/// Likewise a cut during this call. It hides a run of number `cut`, and its own record lies behind the end.
Result<void> RunLister::list_late_cut(Request& request, InodeNumber inode, std::uint64_t cut) {
  if (!request.range || parts_.log.end() == request.end) return {};
  MENDFS_TRY(const CutEntry* const entry, parts_.checked(parts_.cuts->get(inode)));
  if (entry->deleted || entry->cuts.number() > cut) request.listed.cuts.push_back(entry->record_of(inode));
  return {};
}

/// The dead numbers come last: entries that were swept meanwhile are among them then.
Task<Result<Listed>> RunLister::list_indexed_cuts(std::uint64_t cursor) {
  MENDFS_CO_TRY_VOID(parts_.usable());
  if (cursor >= kAtDeadNumbers) co_return list_indexed_dead(Listed(), cursor - kAtDeadNumbers);
  const std::string begin = keys::numbered(keys::kCuts, cursor) + '\0';
  const std::string end = keys::numbered(keys::kCuts, NumberPage::kNumbersEnd);
  co_await parts_.kv->load(begin, end);
  Listed listed;
  bool is_damaged = false;
  const auto visit = [&](std::string_view entry_key, std::string_view value) {
    const std::optional<InodeNumber> inode = keys::number_of<InodeNumber>(entry_key);
    const Result<CutEntry> entry = unpack<CutEntry>(value);
    is_damaged = !inode || !entry;
    if (is_damaged) return false;
    listed.cuts.push_back(entry->record_of(*inode));
    listed.cursor = *inode;
    return listed.cuts.size() < page_size(kCutsPerCall);
  };
  MENDFS_CO_TRY_VOID(parts_.checked(parts_.kv->scan(begin, end, visit)));
  if (is_damaged) co_return fail_for_index();
  if (listed.cuts.size() == page_size(kCutsPerCall)) co_return listed;
  co_return list_indexed_dead(std::move(listed), 0);
}

Result<Listed> RunLister::list_indexed_dead(Listed listed, InodeNumber from) {
  MENDFS_TRY(listed.dead, parts_.checked(parts_.cuts->dead().list(from)));
  listed.end = listed.dead.empty() || listed.dead.back().end() == NumberPage::kNumbersEnd;
  if (!listed.end) listed.cursor = kAtDeadNumbers + listed.dead.back().end();
  return listed;
}

Task<Result<void>> RunLister::list_unreadable(Request* request, FoundRecord damage) {
  const Position begin = damage.position;
  const Position end = begin + damage.size;
  if (!unreadable_.contains({begin, end})) {
    rare_branch<"store: a listing meets a damaged record">();
    parts_.env.log.error("{} of {} is damaged at byte {}: {} bytes are no records",
                         segment_file_name(segment_of(begin)), parts_.options.name, offset_of(begin), damage.size);
    MENDFS_CO_TRY(Unreadable found, co_await find_unreadable(begin, end));
    unreadable_[{begin, end}] = std::move(found);
    // What was replaced before the walk came to it is not among these.
    parts_.moved_end = parts_.log.end();
  }
  const Unreadable& known = unreadable_.at({begin, end});
  // A cut hides runs from the listing. Whoever lacks both would say that these blocks were never written.
  for (const InodeNumber inode : known.cut_files) {
    if (!request->range) break;
    MENDFS_CO_TRY(const CutEntry* const entry, parts_.checked(parts_.cuts->get(inode)));
    request->listed.cuts.push_back(entry->record_of(inode));
  }
  for (const IndexedRun& indexed : known.runs) {
    if (!request->wants(indexed.run)) continue;
    MENDFS_CO_TRY(const std::vector<StoredRun> current,
                  parts_.checked(parts_.index->overlapping(indexed.key, indexed.run.first, indexed.run.end())));
    for (const StoredRun& run : current)
      if (run.position == indexed.run.position)
        request->listed.runs.push_back(
            {indexed_header(parts_, indexed.key, run, is_all_in_index(run.kind) ? run.kind : RunKind::Lost), {}});
    MENDFS_CO_TRY_VOID(list_successors(*request, indexed.key, indexed.run));
    MENDFS_CO_TRY_VOID(list_late_cut(*request, indexed.key.inode, indexed.run.cut));
  }
  co_return Result<void>{};
}

/// What the index has of the records in [begin, end). The table of contents says where to look.
Task<Result<RunLister::Unreadable>> RunLister::find_unreadable(Position begin, Position end) {
  std::optional<ContentsReader> contents;
  if (const Result<std::shared_ptr<File>> file = parts_.log.file(segment_of(begin))) {
    MENDFS_CO_TRY(contents, co_await read_contents(parts_, *file, segment_of(begin)));
  }
  Unreadable found;
  if (!contents) {
    MENDFS_CO_TRY(found.runs, co_await find_indexed(begin, end));
    MENDFS_CO_TRY(found.cut_files, co_await find_indexed_cuts(begin, end));
    co_return found;
  }
  rare_branch<"store: a table of contents names a damaged record">();
  while (contents->next() && contents->prefix().position < end)
    if (contents->prefix().position >= begin)
      MENDFS_CO_TRY_VOID(add_indexed(found, contents->prefix(), contents->head()));
  co_return found;
}

Result<void> RunLister::add_indexed(Unreadable& found, const RecordPrefix& prefix, ByteView head) {
  if (prefix.type == RecordType::Cuts) {
    MENDFS_TRY(const CutsMeta stored, decode_meta<CutsMeta>(prefix, head));
    MENDFS_TRY(const CutEntry* const entry, parts_.checked(parts_.cuts->get(stored.inode)));
    if (entry->position == prefix.position) found.cut_files.push_back(stored.inode);
  }
  const Result<RunHeader> header = decode_run(prefix, head);
  if (!header) return {};
  const ClassKey key = class_of(header->inode, header->blocks);
  const StoredRun whole = stored_run(*header, prefix.position);
  MENDFS_TRY(const std::vector<StoredRun> current,
             parts_.checked(parts_.index->overlapping(key, whole.first, whole.end())));
  for (const StoredRun& run : current)
    if (run.position == prefix.position) found.runs.push_back({key, run});
  return {};
}

/// Entries of the index that point to records in [begin, end). A walk over all of it, with breaks.
Task<Result<std::vector<RunLister::IndexedRun>>> RunLister::find_indexed(Position begin, Position end) {
  std::vector<IndexedRun> found;
  std::string cursor(1, keys::kRun);
  for (bool more = true; more;) {
    std::size_t seen = 0;
    std::string last;
    const auto visit = [&](std::string_view entry_key, std::string_view value) {
      const auto parsed = keys::parse_run(entry_key);
      Result<StoredRun> run = unpack<StoredRun>(value);
      last = entry_key;
      if (parsed && run && run->position >= begin && run->position < end) {
        run->first = parsed->unit;
        found.push_back({parsed->key, *run});
      }
      return ++seen < page_size(kEntriesPerStep);
    };
    MENDFS_CO_TRY_VOID(parts_.complete_index());
    MENDFS_CO_TRY_VOID(parts_.checked(parts_.kv->scan(cursor, keys::end_of(keys::kRun), visit)));
    more = seen == page_size(kEntriesPerStep);
    cursor = last + '\0';
    if (more) co_await sleep_for(parts_.env.loop, std::chrono::milliseconds(1));
  }
  co_return found;
}

/// The same for files whose newest record of cuts lies there.
Task<Result<std::vector<InodeNumber>>> RunLister::find_indexed_cuts(Position begin, Position end) {
  std::vector<InodeNumber> found;
  std::string cursor(1, keys::kCuts);
  for (bool more = true; more;) {
    std::size_t seen = 0;
    std::string last;
    const auto visit = [&](std::string_view entry_key, std::string_view value) {
      const std::optional<InodeNumber> inode = keys::number_of<InodeNumber>(entry_key);
      const Result<CutEntry> entry = unpack<CutEntry>(value);
      last = entry_key;
      if (inode && entry && entry->position >= begin && entry->position < end) found.push_back(*inode);
      return ++seen < page_size(kEntriesPerStep);
    };
    MENDFS_CO_TRY_VOID(parts_.checked(parts_.kv->scan(cursor, keys::end_of(keys::kCuts), visit)));
    more = seen == page_size(kEntriesPerStep);
    cursor = last + '\0';
    if (more) co_await sleep_for(parts_.env.loop, std::chrono::milliseconds(1));
  }
  co_return found;
}

Result<void> RunLister::list_cuts(Request& request, const FoundRecord& record) {
  if (!request.range) return {};
  MENDFS_TRY(const CutsMeta stored, decode_meta<CutsMeta>(record.prefix, record.head));
  MENDFS_TRY(const CutEntry* const entry, parts_.checked(parts_.cuts->get(stored.inode)));
  if (entry->position == record.position || entry->position >= request.end)
    request.listed.cuts.push_back(entry->record_of(stored.inode));
  return {};
}

Result<void> RunLister::list_deletions(Request& request, const FoundRecord& record) {
  if (segment_of(record.position) < segment_of(request.cuts_from)) return {};
  MENDFS_TRY(const DeletionsMeta stored, decode_meta<DeletionsMeta>(record.prefix, record.head));
  for (const InodeNumber inode : stored.inodes) request.listed.cuts.push_back({inode, {}, true});
  return {};
}

Result<void> RunLister::list_dead(Request& request, const FoundRecord& record) {
  if (segment_of(record.position) < segment_of(request.cuts_from)) return {};
  MENDFS_TRY(NumberPage stored, decode_dead(record.prefix, record.head));
  request.dead_size += size_of_page(request.listed.dead.emplace_back(std::move(stored)));
  return {};
}

Error RunLister::fail_for_index() {
  const Error error{ErrorCode::Corruption, "the index has an impossible entry"};
  parts_.fail(error, true);
  return error;
}

Result<std::vector<FileCount>> RunLister::list_files(InodeNumber after, std::size_t count_max) {
  MENDFS_TRY_VOID(parts_.usable());
  std::vector<FileCount> files;
  if (after == UINT64_MAX || count_max == 0) return files;
  std::size_t entries = 0;
  bool damaged = false;
  const auto visit = [&](std::string_view entry_key, std::string_view value) {
    const auto parsed = keys::parse_run(entry_key);
    const Result<StoredRun> run = unpack<StoredRun>(value);
    damaged = damaged || !parsed || !run;
    if (damaged) return false;
    if (files.empty() || files.back().inode != parsed->key.inode) {
      if (files.size() == count_max || entries > kEntriesPerPage) return false;
      files.push_back({parsed->key.inode, 0});
    }
    ++entries;
    if (run->kind == RunKind::Data) files.back().block_count += run->count;
    return true;
  };
  const std::string begin = keys::numbered(keys::kRun, after + 1);
  MENDFS_TRY_VOID(parts_.complete_index());
  MENDFS_TRY_VOID(parts_.checked(parts_.kv->scan(begin, keys::end_of(keys::kRun), visit)));
  if (damaged) return fail_for_index();
  return files;
}

Result<std::optional<Layout>> RunLister::find_layout(InodeNumber inode) {
  MENDFS_TRY_VOID(parts_.usable());
  std::optional<Layout> layout;
  bool is_damaged = false;
  const auto visit = [&](std::string_view entry_key, std::string_view value) {
    const auto parsed = keys::parse_run(entry_key);
    const Result<StoredRun> run = unpack<StoredRun>(value);
    is_damaged = !parsed || !run || !run->step.is_valid();
    if (!is_damaged) layout = layout_of(parts_.superblock, parsed->key, *run);
    return false;
  };
  MENDFS_TRY_VOID(parts_.complete_index());
  const std::string end = keys::run_class({inode, UINT32_MAX});
  MENDFS_TRY_VOID(parts_.checked(parts_.kv->scan(keys::numbered(keys::kRun, inode), end, visit)));
  if (is_damaged) return fail_for_index();
  return layout;
}

Task<Result<DataBlocks>> RunLister::list_data(InodeNumber inode, BlockIndex first, Striping step) {
  MENDFS_CO_TRY_VOID(parts_.usable());
  const ClassKey key{inode, step.residue_of(first)};
  const Unit begin = step.unit_of(first);
  const std::string end = keys::run_class({inode, key.residue + 1});
  co_await parts_.cuts->load(inode);
  co_await parts_.kv->load(keys::run(key, begin), end);

  MENDFS_CO_TRY(const CutEntry* const found, parts_.checked(parts_.cuts->get(inode)));
  const CutEntry cut = *found;
  DataBlocks blocks;
  const auto add = [&](const StoredRun& run) {
    const Unit from = std::max(begin, run.first);
    const Unit until = run.first + count_before(key, run, cut.limit_for(run.cut));
    if (from >= until) return;
    if (run.kind == RunKind::Unwritten) {
      blocks.has_drops = true;
      return;
    }
    std::vector<BlockRun>& runs = run.kind == RunKind::Hole ? blocks.holes : blocks.runs;
    const BlockRun data = blocks_of(key, part_of(run, from, until));
    const bool goes_on = !runs.empty() && runs.back().at(runs.back().count) == data.first &&
                         data.count <= UINT32_MAX - runs.back().count;
    if (goes_on)
      runs.back().count += data.count;
    else
      runs.push_back(data);
  };
  // The one that `first` may lie in.
  MENDFS_CO_TRY(const std::optional<StoredRun> before, parts_.checked(parts_.index->last_before(key, begin + 1)));
  if (before) add(*before);
  blocks.known_until = UINT64_MAX;
  std::size_t entries = 0;
  bool is_damaged = false;
  const auto visit = [&](std::string_view entry_key, std::string_view value) {
    const auto parsed = keys::parse_run(entry_key);
    Result<StoredRun> run = unpack<StoredRun>(value);
    is_damaged = !parsed || !run;
    if (is_damaged) return false;
    run->first = parsed->unit;
    // A mount can do nothing with a map that ends in the hole unit in which it begins.
    const bool is_enough = ++entries > page_size(kDataEntriesPerCall) &&
                           (step.block_at(key.residue, run->first) - first) * run->block_size() >= kHoleUnit;
    if (is_enough)
      blocks.known_until = blocks_of(key, *run).first;
    else
      add(*run);
    return !is_enough;
  };
  MENDFS_CO_TRY_VOID(parts_.complete_index());
  MENDFS_CO_TRY_VOID(parts_.checked(parts_.kv->scan(keys::run(key, begin + 1), end, visit)));
  if (is_damaged) co_return fail_for_index();
  co_return blocks;
}

}  // namespace mendfs::store
