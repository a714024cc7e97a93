// Tells `mend` and the metaserver how the copies here are (protocol/control/check_blocks.h). Loop thread only.
#pragma once

#include <string>

#include "dataserver/replication/replica.h"
#include "dataserver/store/block_store.h"
#include "env/loop.h"
#include "protocol/control/check_blocks.h"
#include "rpc/method_table.h"

namespace mendfs::dataserver {

class CheckMethods {
 public:
  CheckMethods(Loop& loop, store::BlockStore& store, replication::Replica& replica)
      : loop_(loop), store_(store), replica_(replica) {}

  void add_methods(rpc::MethodTable& table);

 private:
  Task<std::string> answer_check(std::string packed);
  Task<std::string> answer_unmended(std::string packed);
  Task<Result<protocol::CheckReply>> check(std::string packed);
  /// Subtracts the cost of the check from `work_left`.
  Task<Result<protocol::CheckedPart>> check_part(protocol::CheckPart part, std::uint64_t* work_left);

  Loop& loop_;
  store::BlockStore& store_;
  replication::Replica& replica_;
};

}  // namespace mendfs::dataserver
