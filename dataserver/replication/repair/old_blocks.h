// OldBlocks: the bytes that a write to a part of a block is merged with. They are verified: from this server's copy, or
// from another holder when the copy here is damaged, or may be out of date because its range is being rebuilt.
// Loop thread only.
#pragma once

#include "base/buffer.h"
#include "base/error.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/replication/base/versions.h"
#include "dataserver/replication/repair/repairer.h"
#include "env/task.h"
#include "protocol/block/data.h"

namespace mendfs::replication {

/// The bytes that count of one block, and what the index named in the top layer when they were read.
struct OldBlock {
  Buffer bytes;            // at most B; empty for a hole or a block never written
  bool is_lost = false;    // no good copy is left
  bool is_absent = false;  // never written
  std::uint64_t cut = 0;
  Version version;
};

class OldBlocks {
 public:
  /// Of blocks of this range. `node`, `repairer` and `versions` (the primary's own) outlive it.
  OldBlocks(Node& node, Range range, Repairer& repairer, const Versions& versions)
      : node_(node), range_(range), repairer_(repairer), versions_(versions) {}

  /// Of one block, from the highest layer that has it. Unavailable: another holder must be asked and does not answer.
  Task<Result<OldBlock>> read(protocol::FileRef file, BlockRun block);
  /// Nothing was stored for the block since `old` was read.
  Result<bool> is_unchanged(InodeNumber inode, const BlockRun& block, const OldBlock& old) const;

 private:
  Task<Result<OldBlock>> read_layer(protocol::FileRef file, BlockRun block);
  OldBlock of_piece(const protocol::FileRef& file, const store::ReadPiece& piece) const;
  Result<OldBlock> of_bad(const protocol::FileRef& file, const store::ReadPiece& bad, const RepairOutcome& mended,
                          Version committed) const;

  Node& node_;
  Range range_;
  Repairer& repairer_;
  const Versions& versions_;
};

}  // namespace mendfs::replication
