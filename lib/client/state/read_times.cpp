#include "client/state/read_times.h"

#include <utility>

#include "base/page_size.h"
#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

bool is_atime_old(const protocol::Attributes& seen, WallTime now) {
  constexpr std::int64_t kLongest = std::chrono::nanoseconds(timing::kAtimeEvery).count();
  return seen.atime <= seen.mtime || seen.atime <= seen.ctime || now - seen.atime >= kLongest;
}

}  // namespace

void ReadTimes::record(protocol::Attributes seen) {
  if (!are_kept_ || protocol::is_in_snapshot(seen.inode)) return;
  UntoldReads& untold = inodes_.untold_reads;
  untold.show_in(&seen);
  const WallTime now = meta_.wall_now();
  if (!is_atime_old(seen, now)) return;
  const bool is_first = untold.empty();
  untold.add(seen.inode, now);
  if (is_first) scope_.spawn(tell_later());
}

void ReadTimes::record(InodeNumber inode) {
  if (are_kept_) scope_.spawn(look_up_and_record(inode));
}

Task<void> ReadTimes::look_up_and_record(InodeNumber inode) {
  const Result<protocol::Attributes> seen = co_await inodes_.get_attributes(inode);
  if (seen) record(*seen);
}

Task<void> ReadTimes::tell_later() {
  co_await sleep_for(loop_, timing::kReadTimesReport);
  co_await tell();
}

Task<void> ReadTimes::tell() {
  UntoldReads& untold = inodes_.untold_reads;
  const Mutex::Lock lock = co_await telling_.lock();
  while (!untold.empty()) {
    protocol::RecordReadsRequest request;
    request.reads = untold.take(page_size(protocol::RecordReadsRequest::kCountMax));
    (void)co_await meta_.call(std::move(request));
    for (const auto& [inode, atime] : untold.on_their_way())
      if (const File file = inodes_.find(inode)) file->learn_atime(atime);
    untold.end_telling();
  }
}

Task<void> ReadTimes::forget(InodeNumber inode) {
  inodes_.untold_reads.forget(inode);
  if (!inodes_.untold_reads.on_their_way().contains(inode)) co_return;
  const Mutex::Lock lock = co_await telling_.lock();
}

}  // namespace mendfs::client
