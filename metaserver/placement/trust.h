// Which dataservers have failed of late. Who blocks writes, or comes and goes, is given copies again only after a
// pause. Pure.
#pragma once

#include <map>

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

 private:
  struct Failure {
    bool is_out = false;  // it has left lists, and has not come in again
    Duration pause{};     // the last one
    Time until{};         // not taken back before
  };

  const PlanOptions options_;
  std::map<Slot, Failure> failures_;
};

}  // namespace mendfs::metaserver
