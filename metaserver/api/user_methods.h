// The "user.*" methods: `mend user`, and the table of all users for the gateways. Loop thread only.
#pragma once

#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class UserMethods {
 public:
  explicit UserMethods(Leading& leading) : leading_(leading), told_at_(leading.loop.now()) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> change(ChangeUser::Change what, Parameters parameters);
  Task<Result<rpc::Value>> list();
  Task<Result<rpc::Value>> tell_table(Parameters parameters);

  Leading& leading_;
  Time told_at_;  // when a gateway last got the table, perhaps from the leader before this one
};

}  // namespace mendfs::metaserver
