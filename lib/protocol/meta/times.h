// When things happen to an inode. The metaserver and the mounts go by the same rules, so that what a mount shows before
// its report is what all see after it. Pure; any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "protocol/meta/meta_reply.h"

namespace mendfs::protocol {

/// When something happens to an inode that last changed at `ctime`, by a clock that says `now`. A clock that is set
/// back a little takes no file's times back. One that was wrong by more is not waited for.
inline std::int64_t time_of_change(std::int64_t ctime, std::int64_t now) {
  constexpr std::int64_t kSetBackMax = std::chrono::nanoseconds(std::chrono::minutes(1)).count();
  return now < ctime && ctime - now <= kSetBackMax ? ctime + 1 : now;
}

/// A change of the content, at `ctime`, that is told later. If `is_set`, utimes has given this mtime.
inline void add_late_mtime(Attributes& attributes, std::int64_t mtime, std::int64_t ctime, bool is_set) {
  const std::int64_t happened = is_set ? ctime : mtime;  // a chmod may have moved the ctime of a write
  // utimes came later, unless the clock was set back by much since.
  if (time_of_change(attributes.mtime_set_at, happened) != happened) return;
  const bool is_last = is_set || ctime >= attributes.ctime;
  attributes.mtime = is_last ? mtime : std::max(attributes.mtime, mtime);
}
/// Any change, at `ctime`, that is told later.
inline void add_late_ctime(Attributes& attributes, std::int64_t ctime) {
  attributes.ctime = std::max(attributes.ctime, ctime);
}

}  // namespace mendfs::protocol
