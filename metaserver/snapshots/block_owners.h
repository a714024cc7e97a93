// Which blocks only snapshots have, among files that share layers. It goes by a sample of the blocks. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "block/types.h"
#include "metaserver/namespace/records/cover.h"
#include "metaserver/namespace/records/snapshot_records.h"
#include "protocol/block/data.h"

namespace mendfs::metaserver {

/// Bytes of files: each counts once, however many copies it has.
struct SnapshotBytes {
  std::uint64_t total = 0;                    // that no live file has, nor the trash
  std::map<SnapshotId, std::uint64_t> alone;  // of these, what no other snapshot has

  void add(const std::vector<SnapshotId>& snapshots, std::uint64_t bytes);
};

/// Saved files by the number of their lowest layer. Of very many small families, an even sample stays.
class Families {
 public:
  static constexpr std::size_t kSmallMax = 4096;
  static constexpr std::size_t kMembersMax = 4096;
  static constexpr std::uint64_t kLargeFrom = 256U << 20;
  using ByLayer = std::map<InodeNumber, std::vector<SavedFile>>;

  void add(InodeNumber lowest, std::uint64_t size, SavedFile file);

  ByLayer large;
  ByLayer small;
  std::uint64_t weight = 1;  // each small one stands for so many
};

/// A file as snapshots have it, or as it is now.
struct FileState {
  protocol::FileRef layers;
  std::uint64_t size = 0;
  std::vector<std::uint64_t> references;  // of each layer below the top
  std::vector<SnapshotId> snapshots;      // none: it is live
};

/// Short runs, spread evenly over a file. All of its blocks, if they are few.
struct BlockSample {
  /// Takes at most `runs_max` runs in each column.
  BlockSample(const Layout& layout, std::uint64_t size, std::uint64_t runs_max);

  std::vector<std::vector<BlockRun>> columns;
  std::vector<std::uint64_t> offsets;  // of their blocks, in that order
  double bytes_for_each = 0;
};

/// Maps a data number to its state of each sampled block. A number that is missing has no blocks.
using SampledLayers = std::map<InodeNumber, std::vector<protocol::BlockState>>;

/// `states` has all that snapshots have on one lowest layer, and the live files of these. Whatever else lies on a layer
/// is taken to be live, and to have all of it.
void count_held(const std::vector<FileState>& states, const BlockSample& sample, const SampledLayers& found,
                SnapshotBytes& held);

}  // namespace mendfs::metaserver
