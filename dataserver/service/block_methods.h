// The store by hand: file.list and block.*. They are for people and tests, but what they change goes the way of a
// client's write: ordered here, forwarded to the other copies, acknowledged by all. Loop thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dataserver/replication/replica.h"
#include "dataserver/service/block_values.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "rpc/method_table.h"

namespace mendfs::dataserver {

class BlockMethods {
 public:
  BlockMethods(Env& env, store::BlockStore& store, replication::Replica& replica);

  void add_methods(rpc::MethodTable& table);

 private:
  using Parameters = std::vector<rpc::Value>;
  using Reply = Task<Result<rpc::Value>>;

  Reply list_files(Parameters parameters);
  Reply list_blocks(Parameters parameters);
  Reply get(Parameters parameters);
  Reply put(Parameters parameters);
  Reply remove(Parameters parameters);
  Reply verify(Parameters parameters);
  Reply repair(Parameters parameters);
  Reply corrupt(Parameters parameters);

  /// The blocks of the span by column, as this server can be asked for them. None: it has nothing of the file.
  Result<std::vector<BlockRun>> columns_of(const BlockSpan& span);
  /// NotFound: nothing of the file is here, and the caller does not say how it is laid out.
  Result<protocol::FileRef> file_of(InodeNumber inode, const ToldFile& told);
  Reply write(protocol::FileRef file, BlockIndex block, std::optional<std::string> content);

  Env& env_;
  store::BlockStore& store_;
  replication::Replica& replica_;
  SessionId session_;  // whose writes these are
  std::uint64_t last_sequence_ = 0;
  std::set<std::uint64_t> unanswered_;
};

}  // namespace mendfs::dataserver
