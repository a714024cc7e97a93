// The "user.*" methods of `mend user`. Loop thread only.
#pragma once

#include <vector>

#include "env/task.h"
#include "metaserver/api/gateway_table.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class UserMethods {
 public:
  UserMethods(Leading& leading, GatewayTable& table) : leading_(leading), table_(table) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> change(ChangeUser::Change what, Parameters parameters);
  Task<Result<rpc::Value>> list();

  Leading& leading_;
  GatewayTable& table_;
};

}  // namespace mendfs::metaserver
