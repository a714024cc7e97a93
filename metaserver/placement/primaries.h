// Which holder of a range is its primary. That one does more than the others, so each server should be the primary of
// about as many ranges. Without this the one that has been up longest would be that of most: whoever returns comes in
// at the end of its lists. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

#include "block/holders.h"
#include "env/loop.h"
#include "metaserver/cluster/ring_watch.h"
#include "metaserver/namespace/records/command.h"

namespace mendfs::metaserver {

/// By server, of how many ranges it is the primary.
class Primaries {
 public:
  /// Whether a holder lacks nothing of the range, and is well.
  using IsFit = std::function<bool(Slot, const HolderList&)>;

  Primaries(const HolderTable& lists, std::size_t server_count);

  /// These are to be the holders of a range instead of `before`: the same, with its primary first. It is counted from
  /// now on.
  std::vector<Slot> order(const HolderList& before, std::vector<Slot> holders, const IsFit& is_fit);
  /// One list, of which nothing but the primary changes: that one has many more ranges than another holder. Afterwards
  /// it has still no fewer, so nothing goes back.
  std::optional<SetHolders::Change> next(const HolderTable& lists, const IsFit& is_fit) const;

 private:
  std::vector<std::size_t> counts_;
};

/// Evens it out, with one range a minute, while nothing else is to be done.
class PrimaryPlan {
 public:
  /// Called about every second.
  std::optional<SetHolders::Change> next(const RingState& ring, const RingWatch& watch, Time now);
  /// A list has changed.
  void restart() { calm_since_.reset(); }

 private:
  std::optional<Time> calm_since_;  // all lists are whole
};

}  // namespace mendfs::metaserver
