// The "user.*" methods: `mend user`, and the table of all users for the gateways. Loop thread only.
#pragma once

#include <vector>

#include "env/loop.h"
#include "env/task.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class UserMethods {
 public:
  UserMethods(Loop& loop, Namespace& names, Submitter& submitter, ChangeFeed& feed, const ReadOnlyMode& read_only)
      : loop_(loop), names_(names), submitter_(submitter), feed_(feed), read_only_(read_only), told_at_(loop.now()) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;

  Task<Result<rpc::Value>> change(ChangeUser::Change what, Parameters parameters);
  Task<Result<rpc::Value>> list();
  Task<Result<rpc::Value>> tell_table(Parameters parameters);

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  ChangeFeed& feed_;
  const ReadOnlyMode& read_only_;
  Time told_at_;  // when a gateway last got the table, perhaps from the leader before this one
};

}  // namespace mendfs::metaserver
