// The "locks.*" methods, for people.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "metaserver/api/path_finder.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/sessions/delegations.h"
#include "metaserver/sessions/lock_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class LockMethods {
 public:
  LockMethods(Leading& leading, LockKeeper& locks, Delegations& delegations, PathFinder& paths)
      : leading_(leading), locks_(locks), delegations_(delegations), paths_(paths) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;
  Task<Result<rpc::Value>> list(Parameters parameters);
  Task<Result<rpc::Value>> break_locks(Parameters parameters);
  Task<Result<std::map<InodeNumber, std::string>>> paths_of(std::vector<InodeNumber> inodes);

  Leading& leading_;
  LockKeeper& locks_;
  Delegations& delegations_;
  PathFinder& paths_;
};

}  // namespace mendfs::metaserver
