// A dataserver whose directory is of an earlier release. The dataserver neither opens nor changes that directory until
// the metadata has been converted, so that the earlier release can still be started on it
// (docs/decisions/0045-conversion.md). Loop thread only.
#pragma once

#include <optional>
#include <vector>

#include "dataserver/service/adoption.h"
#include "dataserver/service/missing_disk.h"
#include "dataserver/store/format/superblock.h"
#include "env/env.h"
#include "env/task.h"
#include "rpc/xml.h"

namespace mendfs::dataserver {

/// Why the dataserver does not serve, as a sentence without its full stop.
constexpr const char* kAwaitsConversion =
    "its directory is of an earlier version of mendfs, and is converted when all metaservers and dataservers run the "
    "new version (mend status says what is missing)";

struct OldDirectory {
  /// A directory that belongs to no filesystem has nothing to go back to, and is converted at once.
  static bool is_one(const store::Superblock& superblock) {
    return superblock.adopted && superblock.level < kPromisedLevel;
  }

  /// Returns the reply if the call is a question that the superblock alone can answer.
  std::optional<rpc::Value> answer(const rpc::Call& call, Time now) const;
  /// Returns true if only a metaserver makes this call that has passed the commit point, or that an administrator has
  /// told to restore or recover the metadata.
  bool is_converted_by(const rpc::Call& call) const;

  store::Superblock superblock;
  OwnLine line;
  StorePlace place;
  Time waiting_since;
};

/// Asks each of these metaservers once. A dataserver that has moved or has left the filesystem is not called by the
/// leader, and learns of the conversion in this way.
Task<bool> is_metadata_converted(Env* env, ClusterId cluster, std::vector<Address> metaservers);

}  // namespace mendfs::dataserver
