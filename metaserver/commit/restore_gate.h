// Keeps the way back from a restore open (docs/decisions/0037-restore-gate.md). The metadata from before it may need
// any number that is older than the restore, in a way that this metadata cannot know. So while the gate is closed,
// nothing under such a number is freed or changed. Whatever frees or merges data asks here first.
//
// Metadata that is known to be outdated, and is read-only for that, holds everything. Loop thread only.
#pragma once

#include <cstdint>

#include "env/env.h"
#include "env/task.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/running_clock.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

class RestoreGate {
 public:
  /// It opens by itself after `closed_for`, unless keeps_held_snapshot().
  RestoreGate(Env& env, Namespace& names, Submitter& submitter, const ReadOnlyMode& read_only,
              const RunningClock& clock, Duration closed_for);

  /// Call it once clients may ask.
  void start() { scope_.spawn(run()); }

  /// Returns true while the way back is kept.
  bool is_closed() const { return last_held() != 0; }
  /// Inode numbers and data numbers up to this one are held. 0: none.
  InodeNumber last_held() const;
  bool holds(InodeNumber number) const { return number <= last_held() || read_only_.is_on(); }
  /// Returns true if the inode must not be deleted, or if that cannot be found out.
  bool holds_inode(InodeNumber inode) const;
  /// Returns true if that step, or the dropping of hidden blocks, would free or change what is held, or if that cannot
  /// be found out.
  bool holds_step(const TidyLayer& step) const;

  /// Returns the time until the gate opens by itself, if the filesystem keeps running. That is zero if it is open, or
  /// about to open.
  Duration time_left() const;
  /// Returns true if the restore has dropped a held snapshot, whose data only the closed gate still protects. The gate
  /// then never opens by itself: only the metaserver that saved the previous metadata could tell when that hold
  /// expires.
  bool keeps_held_snapshot() const;
  /// Opens the gate for good.
  Task<Result<void>> open();

 private:
  Task<void> run();

  Env& env_;
  Namespace& names_;
  Submitter& submitter_;
  const ReadOnlyMode& read_only_;
  const RunningClock& clock_;
  Duration closed_for_;
  std::uint64_t accepted_here_;
  Scope scope_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs::metaserver
