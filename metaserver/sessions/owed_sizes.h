// Files whose size is still to be reported by the session that has made them (docs/decisions/0023-sizes-on-demand.md).
// Nobody else is told their attributes before. Loop thread only.
#pragma once

#include <vector>

#include "env/loop.h"
#include "env/task.h"
#include "metaserver/commit/change_feed.h"
#include "metaserver/commit/read_only_mode.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

class OwedSizes {
 public:
  OwedSizes(Loop& loop, Namespace& names, Submitter& submitter, ChangeFeed& feed, const ReadOnlyMode& read_only)
      : loop_(loop), names_(names), submitter_(submitter), feed_(feed), read_only_(read_only) {}

  /// Whether others than `asking` have to report this file.
  bool is_owed(const protocol::Attributes& attributes, const SessionId& asking);
  /// Asks for reports of these files and waits for them; of a dead session, until the size is recovered from the data.
  /// Unavailable: there is none before the mount gives its attempt up.
  Task<Result<void>> until_reported(std::vector<InodeNumber> inodes, SessionId asking);

 private:
  bool is_owed(InodeNumber inode, const SessionId& asking);
  void ask_for(const std::vector<InodeNumber>& inodes);

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  ChangeFeed& feed_;
  const ReadOnlyMode& read_only_;
};

}  // namespace mendfs::metaserver
