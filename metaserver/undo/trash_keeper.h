// Ends entries of the trash: when their time is over, when a dataserver needs their space, and when there are too many.
// Early, the oldest go of whoever has most in it. The leader decides, and all members apply its commands. Loop thread
// only.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/placement/holder_keeper.h"
#include "metaserver/placement/plan_options.h"
#include "metaserver/placement/space_meter.h"
#include "metaserver/undo/recent_writes.h"
#include "metaserver/undo/space_wanted.h"
#include "metaserver/undo/stuck_bytes.h"
#include "metaserver/undo/trash_shares.h"

namespace mendfs::metaserver {

class TrashKeeper {
 public:
  /// `keep_left_open`: a file that a lapsed session may have open stays at most so much longer.
  TrashKeeper(Leading& leading, const RestoreGate& gate, const RunningClock& clock, const PlanOptions& plan,
              Duration keep_left_open, const HolderKeeper& holders, const SpaceMeter& space);

  /// Whether files were purged for this dataserver a moment ago, or this leader is too new to have begun.
  bool is_purging_for(Slot slot) const;

 private:
  /// Dropped entries have freed this space, but the heartbeats do not show it yet.
  struct Freed {
    Time at{};
    SpaceWanted::Bytes bytes;
    double doubt = 0;  // with which some of them were guessed; 0: none was
  };

  /// Whose entries are next to go early.
  struct Turn {
    std::uint32_t uid = 0;
    std::uint64_t page = 0;
    std::uint64_t after = 0;
    TrashWeights weights = {};
    std::uint64_t rival = 0;  // the total of whoever comes next
  };

  Task<Result<Progress>> step();
  // Each does one piece of a step, and answers whether there may be more to do.
  Task<Result<bool>> update_shares();
  Result<std::vector<TrashRecord>> due_entries();
  Task<Result<bool>> expire();
  Task<Result<bool>> limit_count();
  Task<Result<bool>> make_room();

  void end_doubt();
  void look_again_if_due(const SpaceWanted& wanted);
  Result<SpaceWanted> space_wanted(const RingState& ring);
  std::optional<Turn> next_turn(const SpaceWanted& wanted, std::uint64_t small_kept);
  Result<bool> frees_space(const InodeRecord& file, const RingState& ring, SpaceWanted& wanted, Freed& freed);

  Leading& leading_;
  const RestoreGate& gate_;
  const RunningClock& clock_;
  const PlanOptions plan_;
  const Duration left_open_for_;
  const HolderKeeper& holders_;
  const SpaceMeter& space_;
  const Time started_at_;
  // One pass through the entries whose time is over by the wall clock.
  TrashEnd expired_through_;
  std::int64_t waiting_count_ = 0;  // they stay, by the running time
  Time next_pass_{};
  TrashShares shares_;
  RecentWrites written_;
  StuckBytes stuck_;
  std::map<Slot, Time> purged_at_;
  std::deque<Freed> freed_;
  /// What a file with holes or shared layers frees is guessed: all that it could, divided by this. It grows each time
  /// that a shortage outlasts a guess. So a small shortage takes few of them, and many empty ones are soon passed.
  double doubt_ = 1;
  /// By owner, least weight and dataserver: no such entry up to this one frees anything there, under the lists of
  /// holders with this number.
  std::map<std::tuple<std::uint32_t, std::uint64_t, Slot>, std::uint64_t> passed_;
  std::uint64_t passed_lists_ = 0;
  std::map<Range, Slot> passed_copies_;
  Time passed_at_{};
  bool has_passed_too_many_ = false;
  /// No entry of that owner up to this one can go because there are too many.
  std::map<std::uint32_t, std::uint64_t> limited_through_;
  Job job_;
};

}  // namespace mendfs::metaserver
