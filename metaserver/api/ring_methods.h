// The "ring.*" methods that say where a dataserver is now, why it is late, or that something is lost for good. Loop
// thread only.
#pragma once

#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/lost_ranges.h"
#include "metaserver/cluster/slot_mover.h"
#include "metaserver/recovery/restorer.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class RingMethods {
 public:
  RingMethods(Leading& leading, LostRanges& lost, SlotMover& slot_mover, Restorer& restorer)
      : leading_(leading), lost_(lost), slot_mover_(slot_mover), restorer_(restorer) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> declare_lost(Parameters parameters);
  Task<Result<rpc::Value>> announce(Parameters parameters);
  Task<Result<rpc::Value>> waits_for_disk(Parameters parameters);
  Task<Result<rpc::Value>> move_server(Parameters parameters);
  Task<Result<rpc::Value>> accept_old_metadata(Parameters parameters);

  Leading& leading_;
  LostRanges& lost_;
  SlotMover& slot_mover_;
  Restorer& restorer_;
};

}  // namespace mendfs::metaserver
