// Which dataservers have failed of late. Who blocks writes or slows them, or comes and goes, is given copies again only
// after a pause. Pure.
#pragma once

#include <map>
#include <optional>

#include "block/types.h"
#include "metaserver/placement/plan_options.h"

namespace mendfs::metaserver {

class Trust {
 public:
  explicit Trust(const PlanOptions& options) : options_(options) {}

  bool has(Slot slot, Time now) const;
  /// It leaves lists, because it does not answer or blocks writes.
  void note_failure(Slot slot, bool has_blocked, Time now);
  /// There is no pause this time.
  void end_pause(Slot slot, Time now) { failures_[slot].until = now; }
  void note_return(Slot slot) { failures_[slot].is_out = false; }

  /// It leaves lists, because its disk is slow. A disk that is out seems quick, so only time brings it back.
  void note_slowness(Slot slot, Time now);
  /// Returns when the pause for a slow disk ends, or nothing if the server has no such pause.
  std::optional<Time> rests_until(Slot slot, Time now) const;
  /// Its copies are needed now. The next pause is as long as this one would have been.
  void end_rest(Slot slot, Time now);

 private:
  struct Failure {
    bool is_out = false;  // it has left lists, and has not come in again
    Duration pause{};     // the last one
    Time until{};         // not taken back before
  };
  struct Rest {
    Duration pause{};
    Time until{};
  };

  const PlanOptions options_;
  std::map<Slot, Failure> failures_;
  std::map<Slot, Rest> rests_;
};

}  // namespace mendfs::metaserver
