// A file's blocks as this server has them, through all its layers: each block comes from the highest layer that has it.
// Only a block that was never written lets the next layer show, so a hole, a lost block and a damaged one do not.
// The caller sees to it that the server is complete for the range. Loop thread only.
#pragma once

#include <cstdint>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"
#include "protocol/block/data.h"

namespace mendfs::replication {

/// These blocks are in one state and come from one layer.
struct LayerPiece {
  store::Piece piece;
  std::uint32_t layer = 0;         // as in protocol::ReadRun
  std::uint64_t limit = kEndless;  // its bytes show only below this offset
};

/// Covers every block, in order. Where nobody knows a block of a range that was declared lost, it is Lost. The cuts
/// of `file` count even if the store could not record them.
Result<std::vector<LayerPiece>> find_in_layers(const Node& node, const protocol::FileRef& file, const BlockRun& blocks);

/// Calls BlockStore::load_index() for the layers. `file` outlives the call, here and below.
Task<void> load_layers(Node& node, const protocol::FileRef* file, BlockRun blocks);

/// Works like BlockStore::read_all(). It asks the index for all layers before it waits.
Task<Result<std::vector<std::vector<store::ReadPiece>>>> read_layers(Node& node, const protocol::FileRef* file,
                                                                     std::vector<store::ReadWish> wishes);

/// Works like BlockStore::list_data(), without `holes`: a hole takes away what lies below it, or with `with_holes`
/// counts as data. It may wait between two layers.
Task<Result<store::DataBlocks>> list_layers(Node& node, const protocol::FileRef* file, BlockIndex first,
                                            bool with_holes);

/// Works like BlockStore::extent() and first_gap(). A hole does not take from the extent what lies below it.
Result<std::uint64_t> extent_of_layers(const Node& node, const protocol::FileRef& file);
Result<std::uint64_t> first_gap_of_layers(const Node& node, const protocol::FileRef& file, Range range,
                                          std::uint64_t from);

}  // namespace mendfs::replication
