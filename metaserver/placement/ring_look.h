// The dataservers at one moment, as the plan of who holds what sees them: who has failed, who is well, who has room.
// Pure.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "metaserver/cluster/ring_watch.h"
#include "metaserver/placement/trust.h"

namespace mendfs::metaserver {

class RingLook {
 public:
  /// Keeps references to all of them.
  RingLook(const PlanOptions& options, const Trust& trust, const RingState& ring, const RingWatch& watch, Time now);

  bool is_silent(Slot slot) const { return now >= watch.view(slot).answered + options_.silent_max; }
  /// It serves nobody any more.
  bool has_failed(Slot slot) const;
  /// Others may take its place. A person gives a server up by replacing it, or by having it emptied while it is away.
  /// One that stops answering while it is emptied may just be starting again, and is waited for like any other.
  bool stays_away(Slot slot, Duration longer = {}) const;
  /// A person has said that it will not come back, or has it emptied and it stays away.
  bool is_given_up(Slot slot) const;
  /// It was complete until it lost power: at most what was not synced then is missing.
  bool is_behind(Slot slot, const HolderList& list) const;
  /// Who keeps the range's writes waiting.
  std::optional<Slot> blocker(const HolderList& list) const;

  bool has_source(const HolderList& list, const std::vector<Slot>& among) const;
  /// All its holders are complete.
  bool is_whole(const HolderList& list) const;

  /// It answers with its own store, takes writes, and has not failed a moment ago.
  bool is_well(Slot slot) const;
  bool has_space(Slot slot) const;
  /// Copies on one disk are lost together.
  bool shares_disk(Slot slot, const HolderList& list, const std::set<Slot>& except) const;
  /// Who takes a copy of the range in place of `leaver`; it counts as given. Nobody: all have enough to do, or no
  /// space.
  std::optional<Slot> choose(const HolderList& list, Slot leaver, bool is_urgent);

  struct Server {
    std::uint64_t blocks = 0;  // with those that are on their way
    std::size_t held = 0;      // copies of ranges
    std::size_t fillings = 0;  // of these, not complete
  };
  const Server& server(Slot slot) const { return servers_[slot]; }

  const RingState& ring;
  const RingWatch& watch;
  const Time now;
  /// These answer, but block writes: they count as not well.
  std::set<Slot> muted;

 private:
  std::optional<Slot> awaited(const HolderList& list) const;
  std::set<Slot> find_blockers() const;
  bool may_inherit(Slot heir) const;

  const PlanOptions& options_;
  const Trust& trust_;
  std::vector<Server> servers_;
  std::uint64_t blocks_of_copy_ = 0;  // on average
  std::set<Slot> blockers_;
};

}  // namespace mendfs::metaserver
