// How a metaserver has layers merged (docs/decisions/0030-layers.md). The rules of control.h apply.
#pragma once

#include <cstdint>
#include <optional>

#include "block/types.h"
#include "protocol/block/data.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

enum class MergeWay : std::uint8_t {
  DropHidden,  // the lowest layer loses what the others hide. They stay as they are, and the top may be written
  Upwards,     // of two sealed layers, the lower one gives all that shows of it to the upper one
  Downwards,   // the upper one gives all to the lower one. It also keeps what lies beyond its limit
  kMax = Downwards,
};

struct MergePieceReply {
  std::optional<BlockIndex> next;  // where to go on. Nothing: the range is done
  template <class V>
  void fields(V& v) {
    v("next", next);
  }
};

/// Asks the primary of the range of `first` for a moment's work from that block on. Whoever reads through all of
/// `layers` reads the same before, meanwhile and afterwards. Nobody may read the lowest one in another way any more.
///
/// It fails with Io if a block that has to move is lost, with Stale if the layers have newer cuts, with NoSpace on a
/// full disk, and with Unavailable if it should be tried later.
struct MergePieceRequest {
  static constexpr const char* kMethod = "node.merge";
  using Reply = MergePieceReply;
  ClusterId cluster;
  Uuid start;  // as in CutsRequest
  FileRef layers;
  MergeWay way = MergeWay::DropHidden;
  BlockIndex first = 0;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("start", start);
    v("layers", layers);
    v("way", way);
    v("first", first);
  }
};

}  // namespace mendfs::protocol
