// The methods with which people see what a restore holds, and accept it (commit/restore_gate.h). Loop thread only.
#pragma once

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/commit/restore_gate.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class GateMethods {
 public:
  GateMethods(Leading& leading, RestoreGate& gate) : leading_(leading), gate_(gate) {}

  void add_to(rpc::MethodTable& methods);

 private:
  Task<Result<rpc::Value>> held();
  Task<Result<rpc::Value>> accept();

  Leading& leading_;
  RestoreGate& gate_;
};

}  // namespace mendfs::metaserver
