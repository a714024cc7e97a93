// The "share.*" methods of `mend share`. Loop thread only.
#pragma once

#include <vector>

#include "env/task.h"
#include "metaserver/api/gateway_table.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class ShareMethods {
 public:
  ShareMethods(Leading& leading, GatewayTable& table) : leading_(leading), table_(table) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> add(Parameters parameters);
  Task<Result<rpc::Value>> change(ChangeShare::Change what, Parameters parameters);
  Task<Result<rpc::Value>> commit(ChangeShare command);
  Task<Result<rpc::Value>> list();
  rpc::Value describe(const protocol::ShareRecord& share, const protocol::ShareClock& clock);

  Leading& leading_;
  GatewayTable& table_;
};

}  // namespace mendfs::metaserver
