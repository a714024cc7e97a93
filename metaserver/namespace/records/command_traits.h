// What the metaserver has to know about a command besides how to apply it (command.h). Pure.
#pragma once

#include <cstdint>
#include <utility>

#include "base/release.h"

namespace mendfs::metaserver {

/// Says whether the leader has to read the cluster map again and send a full heartbeat after the command.
enum class Affects : std::uint8_t {
  Files,      // It changes no dataserver's record, no replica set and no fence.
  Retention,  // It may keep data from being freed (Submitter::last_reprieve()).
  Cluster,    // It may change anything that heartbeats report. Choose this when in doubt.
};

/// Says when the change feed tells mounts about the inodes and names that the command has changed.
enum class Announce : std::uint8_t {
  Never,   // Mounts cache nothing that the command changes.
  Later,   // Nobody waits until the mounts have heard of the change.
  AtOnce,  // Users of other mounts must see the change as soon as the command has been answered.
};

/// Quotas are ignored by a command that reports stored bytes, only removes something, or was checked by the leader.
enum class Quotas : std::uint8_t { Obeyed, Ignored };

/// These flags select treatment that only a few commands need. Combine them with `|`.
enum class Special : std::uint8_t {
  None = 0,
  BeginsEpoch = 1 << 0,  // It is applied although its epoch is not the current one.
  SetsLevel = 1 << 1,    // It may raise the level of the metadata.
  NotRescued = 1 << 2,   // It is also logged while nobody writes, and nobody misses it after a restore.
  LoadsFirst = 1 << 3,   // It reads many records and can wait, so the leader loads them before it logs the command.
  LoadsOnMiss = 1 << 4,  // It may read thousands of records, so a member loads all of them when one is not in memory.
  SavesState = 1 << 5,   // The state is saved soon after it.
  OmitsLayers = 1 << 6,  // The inodes that it has changed are announced without their layers.
  Forwarded = 1 << 7,    // Another member may send it to the leader to be logged.
};

constexpr Special operator|(Special a, Special b) {
  return static_cast<Special>(std::to_underlying(a) | std::to_underlying(b));
}

/// Each command declares these as `kTraits`. The constructor has no defaults, so that none can be forgotten. A command
/// whose traits depend on its fields also has a method `void adjust(CommandTraits&) const`.
struct CommandTraits {
  constexpr CommandTraits(std::uint8_t its_tag, Level its_since, Affects its_affects, Announce its_announce,
                          Quotas its_quotas, Special its_special)
      : tag(its_tag),
        since(its_since),
        affects(its_affects),
        announce(its_announce),
        quotas(its_quotas),
        special(its_special) {}

  constexpr bool has(Special flag) const { return (std::to_underlying(special) & std::to_underlying(flag)) != 0; }

  std::uint8_t tag;  // The log stores this number, so it never changes and is never reused.
  Level since;       // Below this level the command is refused, because older members could not read it.
  Affects affects;
  Announce announce;
  Quotas quotas;
  Special special;
};

/// request_commands.h specializes this for the requests of clients.
template <class Kind>
inline constexpr CommandTraits kTraitsOf = Kind::kTraits;

}  // namespace mendfs::metaserver
