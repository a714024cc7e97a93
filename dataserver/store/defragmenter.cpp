#include "dataserver/store/defragmenter.h"

#include <algorithm>
#include <utility>

#include "base/page_size.h"
#include "base/rare.h"

namespace mendfs::store {
namespace {

/// A client that comes meanwhile waits for so many seeks at most.
constexpr std::size_t kRunsLoadedAtOnce = 16;
constexpr std::uint64_t kDefragmentedWriteMax = 512U << 10;
constexpr auto kSpanPause = std::chrono::milliseconds(1);
/// Clients may never pause. One step in so long takes under a tenth of a hard disk's time.
constexpr auto kIdleWaitMax = std::chrono::seconds(2);

}  // namespace

Task<Result<void>> Defragmenter::work() {
  const std::vector<FileSpan> spans = queue_.take_due(parts_.env.loop.now());
  for (const FileSpan& span : spans) {
    co_await sleep_for(parts_.env.loop, kSpanPause);
    co_await make_way();
    if (!has_room()) break;
    const Result<void> done = co_await defragment(span);
    if (done.code() == ErrorCode::NoSpace) break;
    if (!done) co_return done.error();
  }
  co_return Result<void>();
}

/// All that is written anew leaves as many dead bytes.
bool Defragmenter::has_room() {
  const SpaceGuard::Room room = parts_.space.room();
  if (dead_.are_too_many() || room == SpaceGuard::Room::Scarce) return false;
  return room == SpaceGuard::Room::Ample || !parts_.space.has_much_dead();
}

Task<void> Defragmenter::make_way() {
  const Time deadline = parts_.env.loop.now() + kIdleWaitMax;
  while (parts_.clients.is_serving() && parts_.env.loop.now() < deadline)
    co_await parts_.clients.make_way(BackgroundWork::Compaction);
}

Task<Result<void>> Defragmenter::defragment(FileSpan span) {
  co_await reader_.load_index(span.inode, span.blocks);
  MENDFS_CO_TRY(const std::vector<StoredRun> stored, reader_.current(span.inode, span.blocks));
  if (count_jumps(stored) < parts_.options.defragment_jumps) co_return Result<void>();
  MENDFS_CO_TRY(const std::vector<Run> runs, co_await load_verified(class_of(span.inode, span.blocks), stored));
  // What was cut, overwritten, repaired or given up while it was read must not come back. From here on nothing waits.
  MENDFS_CO_TRY(const std::vector<StoredRun> still_stored, reader_.current(span.inode, span.blocks));
  if (still_stored != stored) {
    rare_branch<"defragmenter: a span changes while it is read">();
    queue_.note(span, parts_.env.loop.now());
    co_return Result<void>();
  }
  if (runs.empty()) co_return Result<void>();
  rare_branch<"defragmenter: a span is written anew">();
  queue_.rest(span, parts_.env.loop.now() + parts_.options.defragment_rest);
  co_return write(runs);
}

/// Returns the runs that have data, or none if one is damaged. A read that fails only once must not replace good bytes.
Task<Result<std::vector<Run>>> Defragmenter::load_verified(ClassKey key, std::vector<StoredRun> stored) {
  std::erase_if(stored, [](const StoredRun& run) { return run.kind != RunKind::Data; });
  // In the order of the log, a hard disk passes each old record once.
  std::ranges::stable_sort(stored, {}, &StoredRun::position);
  std::vector<Run> runs;
  while (runs.size() < stored.size()) {
    co_await make_way();
    std::vector<RunReader::Source> sources;
    for (std::size_t i = runs.size(); i < stored.size() && sources.size() < page_size(kRunsLoadedAtOnce); ++i) {
      MENDFS_CO_TRY(std::shared_ptr<File> file, reader_.file_of(stored[i]));
      sources.push_back({key, stored[i], std::move(file)});
    }
    MENDFS_CO_TRY(std::vector<RunReader::Loaded> all_loaded, co_await reader_.load_all(std::move(sources)));
    for (RunReader::Loaded& loaded : all_loaded) {
      const StoredRun& part = stored[runs.size()];
      if (!loaded.intact || std::ranges::count(verified_blocks(loaded, part.block_size()), false) > 0)
        co_return std::vector<Run>();
      runs.push_back({part_header(loaded.header, part), std::move(loaded.digests), std::move(loaded.data)});
    }
    co_await turn_for_long(parts_.env.loop);
  }
  std::ranges::sort(runs, {}, [](const Run& run) { return run.header.blocks.first; });
  co_return runs;
}

Result<void> Defragmenter::write(std::span<const Run> runs) {
  MENDFS_TRY_VOID(parts_.check_not_lent());
  const std::uint64_t size_max = std::min(kDefragmentedWriteMax, parts_.sizes.segment);
  while (!runs.empty()) {
    RecordBatch batch;
    std::size_t count = 0;
    while (count < runs.size() && (count == 0 || batch.size() + runs[count].data.size() <= size_max))
      batch.add(runs[count++]);
    MENDFS_TRY_VOID(parts_.write(batch, SpaceUse::Normal));
    // A listing that has not come to the old records yet must go on to these.
    parts_.moved_end = parts_.log.end();
    for (std::size_t i = 0; i < count; ++i)
      MENDFS_TRY_VOID(parts_.index_run(runs[i].header, batch.position(i), batch.meta_size(i)));
    runs = runs.subspan(count);
  }
  return {};
}

}  // namespace mendfs::store
