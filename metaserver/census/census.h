// One census. It reads which numbers the metadata uses, asks all holders what they have under the others, tells them
// which are dead, and puts data that no file has into the trash. It may end at any moment: what it has told stays true,
// and the next one finds the rest. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/census/census_rules.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/namespace/number_walk.h"

namespace mendfs::metaserver {

class Census {
 public:
  Census(Leading& leading, const RestoreGate& gate, SlotCalls& calls, const CensusOptions& options)
      : leading_(leading), gate_(gate), calls_(calls), options_(options) {}

  /// Call it once. It waits for half a minute for what is missing, and then gives up with the reason. `job` is told.
  Task<Result<void>> take(Job& job);
  /// Fails with Unavailable, and the reason, if a census would have to wait. Requires: there is a filesystem.
  Result<void> check_ready() const;
  /// Returns a sentence, which is empty while the census does not wait.
  const std::string& waits_for() const { return waits_for_; }

 private:
  /// Each step may be done again after an error.
  using Step = Task<Result<void>> (Census::*)();
  Task<Result<void>> patiently(Step step);
  Task<Result<void>> read_numbers();
  Task<Result<void>> settle_page();
  Task<Result<void>> measure_orphans();
  Task<Result<void>> trash_orphans();
  template <class Request>
  Task<Result<std::vector<typename Request::Reply>>> ask_holders(SharedRing ring, Request request);

  Leading& leading_;
  const RestoreGate& gate_;
  SlotCalls& calls_;
  const CensusOptions options_;
  Job* job_ = nullptr;
  WallTime restored_at_ = 0;
  std::string waits_for_;
  Numbers numbers_;
  InodeNumber page_ = 0;  // the first number of the next one
  std::vector<DataPlace> unmeasured_;
  std::vector<TrashOrphans::Data> orphans_;
  CensusResult result_;
};

}  // namespace mendfs::metaserver
