// The methods with which people see what a restore holds, and accept it (commit/restore_gate.h). Loop thread only.
#pragma once

#include "env/env.h"
#include "env/task.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/namespace/namespace.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class GateMethods {
 public:
  GateMethods(Env& env, Namespace& names, RestoreGate& gate) : env_(env), names_(names), gate_(gate) {}

  void add_to(rpc::MethodTable& methods);

 private:
  Task<Result<rpc::Value>> held();
  Task<Result<rpc::Value>> accept();

  Env& env_;
  Namespace& names_;
  RestoreGate& gate_;
};

}  // namespace mendfs::metaserver
