// DirectWrites: what this server does with a write that its client sends to all holders itself, under versions that the
// primaries have promised: a synced one (docs/decisions/0019-promised-versions.md), or the first to a new file (0022).
// Loop thread only.
#pragma once

#include "dataserver/replication/base/licence.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/replication/base/write_window.h"
#include "dataserver/replication/primary/primaries.h"
#include "protocol/block/serve.h"

namespace mendfs::replication {

class DirectWrites {
 public:
  /// All outlive it.
  DirectWrites(Node& node, WriteWindow& window, const Licence& licence, const Primaries& primaries)
      : node_(node), window_(window), licence_(licence), primaries_(primaries) {}

  /// Stores the blocks of each range or nothing of it. Of a synced write it answers when what it has stored is durable.
  protocol::ServedTask<protocol::DirectWriteRequest> write(protocol::DirectWriteRequest request, Buffer data);

 private:
  Result<void> store_copy(const protocol::WriteRequest& request, Range range, const protocol::PromisedVersion& promise,
                          Buffer data);
  Result<void> check_promise(Range range, const protocol::PromisedVersion& promise) const;

  Node& node_;
  WriteWindow& window_;
  const Licence& licence_;
  const Primaries& primaries_;
};

}  // namespace mendfs::replication
