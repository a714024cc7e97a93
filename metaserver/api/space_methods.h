// Tells a client whose write was refused for lack of space whether to keep waiting. Loop thread only.
#pragma once

#include <vector>

#include "metaserver/cluster/leading.h"
#include "metaserver/undo/trash_keeper.h"
#include "rpc/method_table.h"

namespace mendfs::metaserver {

class SpaceMethods {
 public:
  SpaceMethods(Leading& leading, const TrashKeeper& trash) : leading_(leading), trash_(trash) {}

  void add_to(rpc::MethodTable& methods);

 private:
  Task<Result<rpc::Value>> status(std::vector<rpc::Value> parameters);

  Leading& leading_;
  const TrashKeeper& trash_;
};

}  // namespace mendfs::metaserver
