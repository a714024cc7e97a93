// Tracks which truncates the kernel may not have taken in yet.
//
// The kernel learns the new size in the thread that asked for it, when that runs again. Until then it ignores a short
// read, and shows zeros up to the old size (fs/fuse/dir.c, fuse_do_setattr()). On a busy machine that can take long.
// The thread does not sleep between the answer and the new size. So the kernel knows the size once the thread is seen
// asleep, or has run for a while. Pure but for `run_time_of`; loop thread only.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <unordered_map>
#include <utility>

#include "block/types.h"
#include "env/loop.h"
#include "fuseclient/system/process.h"

namespace mendfs::fuse {

class CutsUnderWay {
 public:
  /// `run_time_of` works like the function of that name in process.h.
  explicit CutsUnderWay(std::function<std::optional<Duration>(pid_t)> run_time_of)
      : run_time_of_(std::move(run_time_of)) {}

  /// Notes a truncate that the kernel asks for. It asks for one at a time for each file.
  void record_question(InodeNumber inode, std::uint64_t size, pid_t thread, Time now) {
    if (cuts_.size() >= sweep_at_) {
      std::erase_if(cuts_, [now](const auto& entry) { return entry.second.until <= now; });
      sweep_at_ = 2 * cuts_.size() + 1;
    }
    cuts_[inode] = {.size = size, .thread = thread};
  }
  /// Notes that the truncate was answered, with success or not.
  void record_answer(InodeNumber inode, Time now) {
    if (const auto cut = cuts_.find(inode); cut != cuts_.end()) cut->second.until = now + kRunsWithin;
  }
  /// A write shows that the truncate is over, because write(2) takes the same lock of the file.
  void record_write(InodeNumber inode) { cuts_.erase(inode); }

  /// Implements Hooks::may_miss_cut.
  bool may_miss(InodeNumber inode, std::uint64_t size, Time now) {
    const auto found = cuts_.find(inode);
    if (found == cuts_.end()) return false;
    Cut& cut = found->second;
    if (cut.until == kUnanswered) return size == cut.size;
    const std::optional<Duration> run_time = now < cut.until ? run_time_of_(cut.thread) : std::nullopt;
    if (!cut.first_run_time) cut.first_run_time = run_time;
    if (run_time && *run_time - *cut.first_run_time < kRunsFor) return true;
    cuts_.erase(found);
    return false;
  }

 private:
  /// The thread needs only some microseconds to store the size, so this is ample.
  static constexpr Duration kRunsFor = std::chrono::milliseconds(5);
  static constexpr Time kUnanswered = Time::max();
  struct Cut {
    std::uint64_t size = 0;
    pid_t thread = 0;
    Time until = kUnanswered;  // nobody waits for the thread after that
    std::optional<Duration> first_run_time = {};
  };

  std::function<std::optional<Duration>(pid_t)> run_time_of_;
  std::unordered_map<InodeNumber, Cut> cuts_;
  std::size_t sweep_at_ = 0;
};

}  // namespace mendfs::fuse
