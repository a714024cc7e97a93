#include "client/read/kept_checks.h"

#include <algorithm>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// Asked for at a time, so that what reads ask for need not wait long. Whole blocks, however large they are.
constexpr std::uint64_t kPieceSize = 4u << 20;
static_assert(kPieceSize % kBlockSizeMax == 0);

}  // namespace

void KeptChecks::check(InodeNumber inode) {
  if (!options_.audit) return;
  waiting_.try_emplace(inode, loop_.now());
  if (!std::exchange(is_running_, true)) scope_.spawn(run());
}

/// Round after round: all files that were opened since the last one began.
Task<void> KeptChecks::run() {
  while (!waiting_.empty()) {
    const Time begun = loop_.now();
    const std::unordered_map<InodeNumber, Time> round = std::exchange(waiting_, {});
    for (const auto& [inode, opened] : round)
      if (const File file = inodes_.find(inode); file && file->attributes().inherited.audit)
        co_await check_fetched(file, opened);
    co_await sleep_for(loop_, begun + timing::kKeptCheckEvery - loop_.now());
  }
  is_running_ = false;
}

Task<void> KeptChecks::check_fetched(File file, Time opened) {
  const Stretches fetched = kept_pages_.fetched(file->inode);
  std::uint64_t left = kBytesMax;
  for (const Stretch& stretch : fetched.all()) {
    const std::uint64_t stretch_end = std::min(stretch.end, file->size());
    for (std::uint64_t begin = stretch.begin, end = 0; begin < stretch_end && left > 0; begin = end) {
      end = std::min({stretch_end, begin + left, (begin / kPieceSize + 1) * kPieceSize});
      co_await auditor_.until_little_waits();
      auditor_.compare_copies(file, begin, end, opened);
      left -= end - begin;
    }
  }
}

}  // namespace mendfs::client
