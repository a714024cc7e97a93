// Files whose size is still to be reported by the session that has made them (docs/decisions/0023-sizes-on-demand.md).
// Nobody else is told their attributes before. Loop thread only.
#pragma once

#include <vector>

#include "env/task.h"
#include "metaserver/commit/core.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

class OwedSizes {
 public:
  explicit OwedSizes(Core& core) : core_(core) {}

  /// Whether others than `asking` have to report this file.
  bool is_owed(const protocol::Attributes& attributes, const SessionId& asking);
  /// Asks for reports of these files and waits for them; of a dead session, until the size is recovered from the data.
  /// Unavailable: there is none before the mount gives its attempt up.
  Task<Result<void>> until_reported(std::vector<InodeNumber> inodes, SessionId asking);

 private:
  bool is_owed(InodeNumber inode, const SessionId& asking);
  void ask_for(const std::vector<InodeNumber>& inodes);

  Core& core_;
};

}  // namespace mendfs::metaserver
