// Lets people write and migrate files whose bytes the RestoreGate holds. Such a file gets a new top first, and its old
// one stays as it is: a snapshot or a clone of the metadata from before the restore may lie on it. Loop thread only.
#pragma once

#include "env/loop.h"
#include "env/task.h"
#include "metaserver/cluster/cluster_map.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/commit/restore_gate.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

/// Its calls do nothing for other inodes. Io: the dataservers know more of the file than this metadata, which was
/// accepted without them. Unavailable: none of its holders answers.
class HeldBytes {
 public:
  HeldBytes(Loop& loop, Namespace& names, Submitter& submitter, const RestoreGate& gate, ClusterMap& map,
            SlotCalls& calls)
      : loop_(loop), names_(names), submitter_(submitter), gate_(gate), map_(map), calls_(calls) {}

  /// Before a file is cloned. A new seal would make its outdated bytes look good. Also for a number in a snapshot.
  Task<Result<void>> check(InodeNumber inode);
  /// Before it is opened for writing, truncated or migrated. Whether its top was held.
  Task<Result<bool>> freeze(InodeNumber inode);

 private:
  bool is_held(const Result<protocol::Attributes>& file) const;

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  const RestoreGate& gate_;
  ClusterMap& map_;
  SlotCalls& calls_;
};

}  // namespace mendfs::metaserver
