// The version of this program, and its levels. A level is the one version number of all that mendfs stores and sends
// (docs/internals/disk-format.md, "Levels"). A filesystem has one level. A program reads what was stored at any level,
// and works at the levels from oldest_level() to newest_level(). It sends and stores only what the filesystem's level
// allows, however new it is itself.
//
// Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace mendfs {

using Level = std::uint8_t;

/// Everything that names no level has this one.
constexpr Level kFirstLevel = 16;
/// The first level that values name. Nothing is packed at a lower level any more.
constexpr Level kFirstNamedLevel = 17;
/// No program serves below this level: an older filesystem is converted first (docs/decisions/0045-conversion.md).
/// From this level on, each release works beside the one before it, and all releases can read it.
constexpr Level kPromisedLevel = 19;
/// This is the level of this source code. It rises with the first release that has a new field, message or meaning.
constexpr Level kLevel = 19;

struct ProgramLevels {
  /// Tests make the next release of this one by raising it (protocol/common/fields.h, kTrialField).
  Level newest = kLevel;
  /// This is the filesystem's level, as far as this program has heard.
  Level in_use = kPromisedLevel;
};

namespace detail {
inline constinit ProgramLevels process_levels;
inline constinit ProgramLevels* running_levels = &process_levels;
}  // namespace detail

inline ProgramLevels& program_levels() { return *detail::running_levels; }
/// The program can read values up to this level.
inline Level newest_level() { return program_levels().newest; }
/// It takes no part in a filesystem below this level.
inline Level oldest_level() { return std::max<Level>(kPromisedLevel, static_cast<Level>(newest_level() - 1)); }
/// pack() leaves out what is newer. Code that sends a new kind of message asks for this first.
inline Level level_in_use() { return program_levels().in_use; }
/// The filesystem has reached `level` for good. A server calls this only once that is on its own disk. A level that the
/// program does not know changes nothing.
inline void use_level(Level level) {
  if (level > level_in_use() && level <= newest_level()) program_levels().in_use = level;
}

/// While it lives, the program has these levels. Do not keep it across a co_await.
class WithLevels {
 public:
  explicit WithLevels(ProgramLevels& levels) : before_(std::exchange(detail::running_levels, &levels)) {}
  WithLevels(const WithLevels&) = delete;
  WithLevels& operator=(const WithLevels&) = delete;
  ~WithLevels() { detail::running_levels = before_; }

 private:
  ProgramLevels* before_;
};

/// While it lives, values are packed at this level, whatever the program has heard. Do not keep it across a co_await.
class AtLevel {
 public:
  explicit AtLevel(Level level) : levels_{newest_level(), std::max(level, kFirstNamedLevel)}, with_(levels_) {}

 private:
  ProgramLevels levels_;
  WithLevels with_;
};

/// What a program tells others of itself. Zeros: it has not told, because it is too old or does not answer.
struct Release {
  Level oldest = 0;
  Level newest = 0;
  std::string version = {};
  bool operator==(const Release&) const = default;
  template <class V>
  void fields(V& v) {
    v("oldest", oldest);
    v("newest", newest);
    v("version", version);
  }
};
Release own_release();

}  // namespace mendfs
