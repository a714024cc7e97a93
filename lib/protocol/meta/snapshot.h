// Snapshots as people are told of them (folder.h).
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace mendfs::protocol {

/// In nanoseconds.
constexpr std::int64_t kHoldMax = std::chrono::nanoseconds(std::chrono::hours(24 * 3650)).count();

/// Says how many scheduled snapshots of a folder are kept. If all counts are zero, none are taken.
struct Schedule {
  /// This limits the sum of the three counts. The rest of what a folder may have is for snapshots with names.
  static constexpr std::uint64_t kCountMax = 200;
  std::uint32_t hourly = 0;
  std::uint32_t daily = 0;
  std::uint32_t weekly = 0;
  /// Each snapshot is held for so many nanoseconds, but no longer than the schedule keeps it.
  std::int64_t hold = 0;
  std::uint64_t count() const { return std::uint64_t{hourly} + daily + weekly; }
  bool operator==(const Schedule&) const = default;
  template <class V>
  void fields(V& v) {
    v("hourly", hourly);
    v("daily", daily);
    v("weekly", weekly);
    v.since(18, "hold", hold);
  }
};

/// A path that differs between two states of a folder.
struct PathChange {
  enum class Kind : std::uint8_t { Added, Removed, Modified, kMax = Modified };
  Kind kind = Kind::Added;
  std::string path;        // from the folder: "a/b", or "." for itself
  std::uint32_t mode = 0;  // in the later state, unless it is removed
  template <class V>
  void fields(V& v) {
    v("kind", kind);
    v("path", path);
    v("mode", mode);
  }
};

}  // namespace mendfs::protocol
