// The "ns.*" methods by which people and tools look at a path. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/sessions/delegations.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class NameMethods {
 public:
  NameMethods(Loop& loop, Namespace& names, Submitter& submitter, ClusterMap& map, Delegations& delegations)
      : loop_(loop), names_(names), submitter_(submitter), map_(map), delegations_(delegations) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;
  using Handler = Task<Result<rpc::Value>> (NameMethods::*)(Parameters);
  void add(rpc::MethodTable& methods, std::string name, std::string signature, std::string help, Handler handler);

  Task<Result<rpc::Value>> stat(Parameters parameters);
  Task<Result<rpc::Value>> list(Parameters parameters);
  Task<Result<rpc::Value>> locate(Parameters parameters);
  Task<Result<rpc::Value>> read_link(Parameters parameters);
  /// Once its size is known.
  Task<Result<protocol::Attributes>> resolve(Parameters parameters);

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  ClusterMap& map_;
  Delegations& delegations_;
};

}  // namespace mendfs::metaserver
