// Where files have data: what clients ask dataservers without reading any of it. As data.h.
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"
#include "protocol/block/data.h"

namespace mendfs::protocol {

/// The blocks of one range.
struct RangeMap {
  Range range{};
  std::vector<BlockRun> data;  // ascending; lost blocks count as data. All others are holes, as far as this tells
  /// The first block that this does not tell of; kAll: it tells of all.
  BlockIndex known_until = 0;
  static constexpr BlockIndex kAll = UINT64_MAX;
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("data", data);
    v("known_until", known_until);
  }
};
struct MapReply {
  /// Those that this server is complete for: no other one knows what was never written.
  std::vector<RangeMap> ranges;
  template <class V>
  void fields(V& v) {
    v("ranges", ranges);
  }
};
/// Which blocks from `first` on this server has data of, in all its ranges and through all layers.
struct MapRequest {
  static constexpr MessageType kType = MessageType::Map;
  using Reply = MapReply;
  FileRef file;
  BlockIndex first = 0;
  bool with_holes = false;  // blocks that were made holes count, too
  template <class V>
  void fields(V& v) {
    v("file", file);
    v("first", first);
    v("with_holes", with_holes);
    v.since(18, "epoch", file.epoch);
  }
};

}  // namespace mendfs::protocol
