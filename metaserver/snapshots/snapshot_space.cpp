#include "metaserver/snapshots/snapshot_space.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "block/placement.h"
#include "protocol/common/timing.h"
#include "protocol/control/check_blocks.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kSavedFilesAtOnce = 32;
/// A count that takes longer than this is followed by a rest of several times its length.
constexpr Duration kShortCount = std::chrono::milliseconds(100);
constexpr int kRestsPerCount = 20;
constexpr Duration kCountIsOldAfter = std::chrono::seconds(30);
/// So many runs are sampled in each column: for one file, and for all files of a family together.
constexpr std::uint64_t kSampledRunsMax = 128;
constexpr std::uint64_t kSampledRunsInFamily = 8192;
constexpr std::size_t kLargestNamed = 3;

}  // namespace

Task<void> SnapshotSpace::count(Time deadline) {
  auto counted = counted_.next();
  begin_count();
  if (is_counting_) (void)co_await counted.until(deadline);
}

Task<void> SnapshotSpace::count_now(Duration patience) {
  if (last_took_ < patience) rests_until_ = Time::min();
  return count(leading_.loop.now() + patience);
}

void SnapshotSpace::begin_count() {
  const Result<SnapshotTotals> totals = leading_.names.snapshot_totals();
  if (!totals.ok() || is_counting_) return;
  if (totals->count == 0) held_ = SnapshotBytes();
  if (totals->count == 0 || leading_.loop.now() < rests_until_) return;
  is_counting_ = true;
  scope_.spawn(run());
}

Task<void> SnapshotSpace::run() {
  const Time begun = leading_.loop.now();
  Result<SnapshotBytes> held = co_await count_all();
  if (held.ok()) held_ = std::move(*held);
  const Time now = leading_.loop.now();
  last_took_ = now - begun;
  rests_until_ = now + kRestsPerCount * (last_took_ - kShortCount);
  is_old_at_ = now + kCountIsOldAfter;
  MENDFS_ASSERT(is_counting_);
  is_counting_ = false;
  counted_.notify_all();
}

Result<answers::SnapshotsStatus> SnapshotSpace::describe() {
  if (leading_.loop.now() >= is_old_at_) begin_count();
  MENDFS_TRY(const SnapshotTotals totals, leading_.names.snapshot_totals());
  answers::SnapshotsStatus out;
  out.count = totals.count;
  if (totals.count == 0) out.bytes = std::uint64_t{0};
  if (totals.count == 0 || !held_) return out;
  out.bytes = held_->total;
  std::vector<std::pair<SnapshotId, std::uint64_t>> by_size(held_->alone.begin(), held_->alone.end());
  std::ranges::stable_sort(by_size, std::greater<>(), &std::pair<SnapshotId, std::uint64_t>::second);
  std::vector<answers::LargeSnapshot> largest;
  for (const auto& [id, bytes] : by_size) {
    if (largest.size() == kLargestNamed || bytes == 0) break;
    MENDFS_TRY(const std::optional<SnapshotRecord> snapshot, leading_.names.snapshot(id));
    if (!snapshot || snapshot->is_deleted()) continue;
    const Result<std::string> path = leading_.names.path_of(snapshot->folder);
    if (!path.ok()) continue;
    largest.push_back({path->empty() ? "/" : *path, snapshot->name, bytes});
  }
  out.largest = std::move(largest);
  return out;
}

Task<Result<SnapshotBytes>> SnapshotSpace::count_all() {
  SnapshotBytes held;
  Families families;
  for (std::string after;;) {
    const auto read_page = [&] { return leading_.names.saved_files(after, page_size(kSavedFilesAtOnce)); };
    const auto read_more = [&](const SavedFile& saved) { return leading_.names.attributes(saved.holder); };
    MENDFS_CO_TRY(std::vector<SavedFile> page, co_await leading_.names.without_blocking(read_page, read_more));
    if (page.empty()) break;
    after = page.back().key;
    for (SavedFile& saved : page) {
      co_await turn_for_long(leading_.loop);
      const Result<protocol::Attributes> file = leading_.names.attributes(saved.holder);
      // The file may have been freed meanwhile.
      if (!file.ok() || saved.snapshots.empty() || file->size == 0) continue;
      MENDFS_CO_TRY(const std::vector<std::uint64_t> references, leading_.names.layer_references(saved.holder));
      const bool is_shared = std::ranges::any_of(references, [](std::uint64_t count) { return count > 1; });
      if (!is_shared && !protocol::may_have_holes(file->mode)) {
        held.add(saved.snapshots, file->size);
        continue;
      }
      // Two IDs are enough, since it only matters whether there are several.
      const std::vector<SnapshotId>& ids = saved.snapshots;
      families.add(file->below.empty() ? file->data() : file->below.back().number, file->size,
                   {{}, saved.file, saved.holder, {ids.begin(), ids.begin() + (ids.size() > 1 ? 2 : 1)}});
    }
  }
  SnapshotBytes sampled;
  for (auto& [lowest, saved] : families.large)
    MENDFS_CO_TRY_VOID(co_await count_family(lowest, std::move(saved), &held));
  for (auto& [lowest, saved] : families.small)
    MENDFS_CO_TRY_VOID(co_await count_family(lowest, std::move(saved), &sampled));
  held.total += sampled.total * families.weight;
  for (const auto& [id, bytes] : sampled.alone) held.alone[id] += bytes * families.weight;
  co_return held;
}

Result<FileState> SnapshotSpace::state_of(InodeNumber inode, std::vector<SnapshotId> snapshots) {
  MENDFS_TRY(const protocol::Attributes file, leading_.names.attributes(inode));
  MENDFS_TRY(std::vector<std::uint64_t> references, leading_.names.layer_references(inode));
  return FileState{protocol::ref_of(file), file.size, std::move(references), std::move(snapshots)};
}

Task<Result<void>> SnapshotSpace::count_family(InodeNumber lowest, std::vector<SavedFile> saved, SnapshotBytes* held) {
  std::map<InodeNumber, std::vector<SnapshotId>> members;
  for (SavedFile& one : saved) {
    members.try_emplace(one.file);
    // A file that was deleted is its own holder.
    members[one.holder] = std::move(one.snapshots);
  }
  std::vector<FileState> states;
  std::set<InodeNumber> numbers;
  std::uint64_t size = 0;
  for (const auto& member : members) {
    co_await turn_for_long(leading_.loop);
    const auto read = [&] { return state_of(member.first, member.second); };
    Result<FileState> state = co_await leading_.names.without_blocking(read);
    if (!state.ok()) continue;
    const protocol::FileRef& file = state->layers;
    // A live file may have left the family. And all of it may have been merged or moved meanwhile.
    const bool is_of_family = state->snapshots.empty() ? file.number_of(file.layer_count() - 1) == lowest
                                                       : states.empty() || file.layout == states.front().layers.layout;
    if (!is_of_family) continue;
    if (!state->snapshots.empty()) size = std::max(size, state->size);
    for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer) numbers.insert(file.number_of(layer));
    states.push_back(std::move(*state));
  }
  if (size == 0) co_return Result<void>();
  const Layout layout = states.front().layers.layout;
  const BlockSample sample(layout, size,
                           std::clamp<std::uint64_t>(kSampledRunsInFamily / states.size(), 1, kSampledRunsMax));
  SampledLayers found;
  for (const InodeNumber number : numbers) {
    std::vector<Task<Result<std::vector<protocol::BlockState>>>> questions;
    questions.reserve(sample.columns.size());
    for (const std::vector<BlockRun>& runs : sample.columns) questions.push_back(ask_column(number, layout, runs));
    const auto answers = co_await all_of(leading_.loop, std::move(questions));
    std::vector<protocol::BlockState>& blocks = found[number];
    for (const Result<std::vector<protocol::BlockState>>& answer : answers) {
      if (!answer.ok()) co_return answer.error();
      blocks.insert(blocks.end(), answer->begin(), answer->end());
    }
  }
  count_held(states, sample, found, *held);
  co_return Result<void>();
}

/// Reads the states of the blocks from the index of any holder that knows them all.
Task<Result<std::vector<protocol::BlockState>>> SnapshotSpace::ask_column(InodeNumber number, Layout layout,
                                                                          std::vector<BlockRun> runs) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const HolderList* const list = ring->lists->find(range_of(runs.front().first, layout));
  const std::vector<Slot> holders = list == nullptr ? std::vector<Slot>() : list->slots();
  protocol::CheckRequest request;
  std::size_t block_count = 0;
  for (const BlockRun& run : runs) {
    request.parts.push_back({number, layout, run, false});
    block_count += run.count;
  }
  for (const Slot slot : holders) {
    if (!leading_.map.watch()->view(slot).reachable) continue;
    const Result<protocol::CheckReply> reply =
        co_await calls_.call<protocol::CheckRequest>(slot, request, timing::kControlTimeout);
    if (!reply.ok()) continue;
    std::vector<protocol::BlockState> states;
    for (const protocol::CheckedPart& part : reply->parts)
      for (const protocol::CheckedRun& run : part.runs)
        if (run.state != protocol::BlockState::Unknown && run.count <= block_count)
          states.insert(states.end(), run.count, run.state);
    if (states.size() == block_count) co_return states;
  }
  co_return Error{ErrorCode::Unavailable, "no dataserver says which blocks the snapshots have"};
}

}  // namespace mendfs::metaserver
