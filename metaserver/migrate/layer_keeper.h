// Deletes the layers on which nobody lies, and merges those that nobody shares any more, one at a time
// (docs/decisions/0030-layers.md). Where it cannot merge, it has the blocks dropped that nobody sees. What is left to
// do is in the metadata, and a merge can be stopped and begun again anywhere. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "env/future.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/migrate/layer_holders.h"
#include "metaserver/migrate/layer_settler.h"
#include "metaserver/sessions/session_keeper.h"

namespace mendfs::metaserver {

class LayerKeeper {
 public:
  LayerKeeper(Leading& leading, const RestoreGate& gate, SlotCalls& calls, SessionKeeper& sessions,
              LayerSettler& settler);

 private:
  /// A layer is not worked on again before its pause ends, unless another step becomes due.
  struct Pause {
    LayerStep step = LayerStep::Wait;
    Time end{};
    // These delay the next merge after one that failed. Hidden blocks are dropped meanwhile.
    Duration between_merges{};
    Time next_merge{};
    std::string reason = {};
  };

  Task<Result<Progress>> step();
  Result<void> add_unqueued_merges(std::vector<TidyLayer>& page);
  Task<void> tidy(std::vector<TidyLayer> page);
  std::string reason_to_wait(const std::vector<TidyLayer>& page);
  Result<void> check_safe();
  bool may_touch(const TidyLayer& next, bool is_all_safe) const;
  bool is_due(const TidyLayer& next);
  std::optional<LayerStack> stack_over(InodeNumber layer);
  Task<void> work_on(TidyLayer step, Layout layout);
  Task<Result<void>> try_merge(TidyLayer* step, Layout layout);
  Task<Result<void>> merge(EndMerge layers);
  Task<Result<void>> drop_hidden(InodeNumber layer);

  Leading& leading_;
  const RestoreGate& gate_;
  SessionKeeper& sessions_;
  LayerSettler& settler_;
  LayerHolders holders_;
  bool is_merging_ = false;
  std::string retried_reason_;  // why the merge that is under way has failed before
  InodeNumber last_worked_on_ = 0;
  std::map<InodeNumber, Pause> pauses_;
  // These come last, since their coroutines use all of the above.
  Scope scope_;
  Job job_;
};

}  // namespace mendfs::metaserver
