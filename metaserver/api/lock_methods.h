// The "locks.*" methods, for people.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "metaserver/api/path_finder.h"
#include "metaserver/commit/core.h"
#include "metaserver/sessions/lock_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class LockMethods {
 public:
  LockMethods(Core& core, LockKeeper& locks) : core_(core), locks_(locks), paths_(core) {}

  void add_to(rpc::MethodTable& methods);

 private:
  using Parameters = std::vector<rpc::Value>;
  Task<Result<rpc::Value>> list(Parameters parameters);
  Task<Result<rpc::Value>> break_locks(Parameters parameters);
  Task<Result<std::map<InodeNumber, std::string>>> paths_of(std::vector<InodeNumber> inodes);

  Core& core_;
  LockKeeper& locks_;
  PathFinder paths_;
};

}  // namespace mendfs::metaserver
