// Holds a new leader back until a filesystem of an earlier release may be converted
// (docs/decisions/0045-conversion.md). The leader logs no command meanwhile, so the earlier release can still be
// started. The BeginEpoch that follows raises the level, and is the conversion's commit point. Loop thread only.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/health/conversion_state.h"
#include "metaserver/service/old_callers.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class Conversion {
 public:
  /// Makes a checkpoint, and returns its name.
  using SaveCheckpoint = std::function<Task<Result<std::string>>()>;

  Conversion(Leading& leading, const RestoreGate& gate, OldCallers& callers, SaveCheckpoint save_checkpoint);

  /// Ends when the leader may begin its epoch, and at once unless the metadata is of an earlier release. `waiting` is
  /// told what is missing.
  Task<Result<void>> until_ready(std::function<void(std::string)> waiting);
  bool is_waiting() const { return is_waiting_; }

  /// While is_waiting(), these methods take the place of the leader's methods with the same names.
  const rpc::MethodTable& methods() const { return methods_; }
  /// Returns true if the administrator needs this method to end the wait, and it changes nothing that the earlier
  /// release could not read.
  bool lets_through(const std::string& method) const;

 private:
  Task<Result<ConversionState>> survey();
  Task<Participant> ask_metaserver(std::string address, std::set<SessionId>* callers);
  Task<Participant> ask_dataserver(Slot slot, SharedRing ring, bool* is_converted);
  Result<std::vector<Participant>> find_writers(const std::set<SessionId>& callers, bool may_all_be_running) const;
  Task<Result<rpc::Value>> status();
  Task<Result<rpc::Value>> finish(std::vector<rpc::Value> parameters);

  Leading& leading_;
  const RestoreGate& gate_;
  OldCallers& callers_;
  SaveCheckpoint save_checkpoint_;
  rpc::MethodTable methods_;
  bool is_waiting_ = false;
  ConversionWaiver waiver_;
  std::string checkpoint_trouble_;
  ClientSilence silence_;
};

}  // namespace mendfs::metaserver
