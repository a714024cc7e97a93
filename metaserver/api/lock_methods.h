// The "locks.*" methods, for people.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "env/loop.h"
#include "metaserver/api/path_finder.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/sessions/delegations.h"
#include "metaserver/sessions/lock_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class LockMethods {
 public:
  LockMethods(Loop& loop, Namespace& names, Submitter& submitter, LockKeeper& locks, Delegations& delegations,
              PathFinder& paths)
      : loop_(loop), names_(names), submitter_(submitter), locks_(locks), delegations_(delegations), paths_(paths) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;
  Task<Result<rpc::Value>> list(Parameters parameters);
  Task<Result<rpc::Value>> break_locks(Parameters parameters);
  Task<Result<std::map<InodeNumber, std::string>>> paths_of(std::vector<InodeNumber> inodes);

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  LockKeeper& locks_;
  Delegations& delegations_;
  PathFinder& paths_;
};

}  // namespace mendfs::metaserver
