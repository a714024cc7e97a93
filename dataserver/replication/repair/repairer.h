// Repairer: mends this server's copies of blocks from other holders. It installs exactly what another holder has, where
// its own copy is bad, missing or older; it never makes a version. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/block_mutex.h"
#include "dataserver/replication/base/damage_log.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"

namespace mendfs::replication {

struct RepairOutcome {
  std::uint64_t repaired = 0;      // blocks really mended
  bool all_answered = true;        // every other holder told what it has
  bool complete_answered = false;  // one of them is complete for the range
  // What complete holders have of blocks that are bad here, where it is older than what this server's index names
  // (Unwritten: nothing at all). Not installed.
  std::vector<Run> older;
  Version newest_bad;  // of what complete holders have damaged
};

class Repairer {
 public:
  /// Is told of each run that a repair has stored here, and of the server that gave it.
  using OnInstalled = std::function<void(Range range, const Run& run, Slot source)>;
  Repairer(Node& node, OnInstalled on_installed)
      : node_(node), blocks_(node.env.loop), on_installed_(std::move(on_installed)) {}

  /// Looks at the blocks here and at the other holders. Repairs of the same blocks go one after the other, so what is
  /// reported twice is mended and counted once. Requires: the blocks were checked, and count <= kBlocksMax.
  Task<Result<RepairOutcome>> repair(InodeNumber inode, Range range, BlockRun blocks, Finder finder);
  /// The same in each layer of a file, from the top down to those that have the blocks. Answers how many were mended.
  Task<Result<std::uint64_t>> repair_layers(protocol::FileRef file, BlockRun blocks, Finder finder);
  /// Records the cuts of a file as a complete holder knows them. `block`: any one of the file in the range.
  /// Unavailable: none answers.
  Task<Result<void>> fetch_cuts(InodeNumber inode, Range range, BlockRun block);
  /// Mends what is lost or damaged here with the copies that a former holder has sent.
  Task<Result<void>> take_offer(protocol::OfferRequest offer, Buffer data, Slot source);
  DamageLog& events() { return events_; }

  static constexpr std::uint32_t kBlocksMax = 1u << 15;

 private:
  Task<Result<void>> repair_chunk(Range range, BlockRun blocks, DamageEvent event, RepairOutcome* outcome);
  /// Adds what was mended to `event`.
  Result<void> install(Range range, const std::vector<store::ReadPiece>& own, const std::vector<Run>& fetched,
                       Slot source, DamageEvent& event);
  Task<Result<void>> log_unmended(BlockRun blocks, DamageEvent event, Time begun);
  static void keep_older(const std::vector<store::ReadPiece>& own, std::vector<Run> fetched,
                         const std::vector<protocol::FetchMiss>& misses, std::vector<Run>* older);

  Node& node_;
  BlockMutex blocks_;
  DamageLog events_;
  OnInstalled on_installed_;
};

}  // namespace mendfs::replication
