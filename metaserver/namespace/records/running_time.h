// For how long metaservers have led this filesystem, and how old by that time its things are. No wall clock has a part
// in it (docs/decisions/0036-running-time.md). Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "env/loop.h"
#include "metaserver/namespace/records/command_traits.h"

namespace mendfs::metaserver {

/// What is numbered in the order in which it is made. A snapshot has the number of an inode.
enum class Series : std::uint8_t { Epochs, Inodes, TrashEntries, Fences };

/// Everything up to these numbers was made before the running time reached `ran`.
struct TimeMark {
  std::int64_t ran = 0;  // nanoseconds
  std::uint64_t epoch = 0;
  std::uint64_t inode = 0;
  std::uint64_t trash_entry = 0;
  std::uint64_t fence = 0;
  bool operator==(const TimeMark&) const = default;
  template <class V>
  void fields(V& v) {
    v("ran", ran);
    v("epoch", epoch);
    v("inode", inode);
    v("trash_entry", trash_entry);
    v("fence", fence);
  }

  std::uint64_t newest(Series series) const;
};

struct RunningTime {
  std::int64_t ran = 0;
  std::vector<TimeMark> marks;  // the oldest first; the older they are, the further apart
  template <class V>
  void fields(V& v) {
    v("ran", ran);
    v("marks", marks);
  }

  /// The time never goes back.
  void advance(TimeMark now);
  /// The result is never more than the true age. It lacks the time up to the next advance() after the thing was made,
  /// and up to 1 %.
  Duration age(Series series, std::uint64_t number) const;
};

/// This command logs for how long the filesystem has run. All that exists counts as made by then.
struct LogRunningTime {
  static constexpr CommandTraits kTraits{76, 18, Affects::Files, Announce::Later, Quotas::Ignored, Special::NotRescued};
  std::int64_t ran = 0;
  template <class V>
  void fields(V& v) {
    v("ran", ran);
  }
};

}  // namespace mendfs::metaserver
