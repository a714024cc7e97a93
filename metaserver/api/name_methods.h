// The "ns.*" methods by which people and tools look at a path. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/sessions/delegations.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class NameMethods {
 public:
  NameMethods(Leading& leading, Delegations& delegations) : leading_(leading), delegations_(delegations) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> stat(Parameters parameters);
  Task<Result<rpc::Value>> list(Parameters parameters);
  Task<Result<rpc::Value>> locate(Parameters parameters);
  Task<Result<rpc::Value>> read_link(Parameters parameters);
  /// Waits until the file's size is known.
  Task<Result<protocol::Attributes>> resolve(Parameters parameters);

  Leading& leading_;
  Delegations& delegations_;
};

}  // namespace mendfs::metaserver
