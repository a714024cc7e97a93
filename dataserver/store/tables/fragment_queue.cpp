#include "dataserver/store/tables/fragment_queue.h"

#include <algorithm>

#include "base/page_size.h"

namespace mendfs::store {
namespace {

constexpr std::uint64_t kSpanSize = 4U << 20;
/// These are 512 GiB of files, and take 12 MiB of memory.
constexpr std::size_t kSpansMax = 1U << 17;
constexpr int kLooksInQuietTime = 4;
/// Between the data of two runs that were written together lie a head and some digests.
constexpr std::uint64_t kNoJumpWithin = 64U << 10;

FileSpan span_of(const ClassKey& key, const StoredRun& run, Unit unit) {
  const auto count = static_cast<std::uint32_t>(std::max<std::uint64_t>(page_size(kSpanSize >> run.block_bits), 1));
  return {key.inode, {run.step.block_at(key.residue, unit / count * count), run.step, count}};
}

}  // namespace

std::size_t count_jumps(std::span<const StoredRun> runs) {
  std::size_t jumps = 0;
  Position end = 0;
  for (const StoredRun& run : runs) {
    if (run.kind != RunKind::Data) continue;
    const Position begin = run.position + run_offsets(run).data_offset + std::uint64_t{run.skip} * run.block_size();
    if (end != 0 && (begin < end || begin > end + kNoJumpWithin)) ++jumps;
    end = begin + std::uint64_t{run.count - 1} * run.block_size() + run.own_last_size();
  }
  return jumps;
}

void FragmentQueue::note(const ClassKey& key, const StoredRun& run, Time now) {
  if (run.step.stripe_blocks() == 1) return;
  for (const Unit unit : {run.first, run.end() - 1}) note(span_of(key, run, unit), now);
}

void FragmentQueue::note(const FileSpan& span, Time now) {
  Entry* const entry = find_or_add(span);
  if (entry == nullptr) return;
  entry->due = std::max(entry->due, now + quiet_);
  entry->is_noted = true;
}

std::vector<FileSpan> FragmentQueue::take_due(Time now) {
  std::vector<FileSpan> due;
  if (now < next_look_) return due;
  next_look_ = now + quiet_ / kLooksInQuietTime;
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    if (entry->second.due > now) {
      ++entry;
      continue;
    }
    if (entry->second.is_noted) due.push_back({std::get<0>(entry->first), entry->second.blocks});
    entry = entries_.erase(entry);
  }
  return due;
}

void FragmentQueue::rest(const FileSpan& span, Time until) {
  if (Entry* const entry = find_or_add(span)) entry->due = until;
}

/// Returns nullptr if the queue is full.
FragmentQueue::Entry* FragmentQueue::find_or_add(const FileSpan& span) {
  const Key key{span.inode, span.blocks.first};
  if (entries_.size() >= kSpansMax && !entries_.contains(key)) return nullptr;
  return &entries_.try_emplace(key, Entry{span.blocks}).first->second;
}

}  // namespace mendfs::store
