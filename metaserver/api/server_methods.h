// The methods by which people have dataservers come and go, and say how many copies there are of what.
#pragma once

#include <string>
#include <vector>

#include "metaserver/cluster/leading.h"
#include "metaserver/migrate/follower.h"
#include "metaserver/placement/redundancy.h"
#include "metaserver/placement/server_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class ServerMethods {
 public:
  ServerMethods(Leading& leading, ServerKeeper& servers, RedundancyKeeper& redundancy, Follower& follower)
      : leading_(leading), servers_(servers), redundancy_(redundancy), follower_(follower) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> add_server(Parameters parameters);
  Task<Result<rpc::Value>> drain_server(Parameters parameters);
  Task<Result<rpc::Value>> keep_server(Parameters parameters);
  Task<Result<rpc::Value>> replace_server(Parameters parameters);
  Task<Result<rpc::Value>> set_redundancy(Parameters parameters);
  Task<Result<rpc::Value>> list_settings(Parameters parameters);

  Leading& leading_;
  ServerKeeper& servers_;
  RedundancyKeeper& redundancy_;
  Follower& follower_;
};

}  // namespace mendfs::metaserver
