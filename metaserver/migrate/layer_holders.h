// What the LayerKeeper asks of the dataservers that hold layers: how large those are, whether there is room, and to
// merge them. Each call may take hours. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "protocol/control/merge.h"

namespace mendfs::metaserver {

class LayerHolders {
 public:
  LayerHolders(Leading& leading, SlotCalls& calls) : leading_(leading), calls_(calls) {}

  /// The smaller layer goes into the larger one. Finding out costs as much as the smaller one is large. `pair` is a
  /// layer and the one below it, and `end` is where their bytes end.
  Task<Result<protocol::MergeWay>> choose_way(protocol::FileRef pair, std::uint64_t end);
  /// Merges all pieces in all ranges. It fails like protocol::MergePieceRequest, and with NoSpace once a disk that is
  /// short of space gets fuller.
  Task<Result<void>> merge(protocol::FileRef layers, protocol::MergeWay way);
  /// Returns whether each of the ring's disks has room for a piece.
  bool has_room_for_pieces(const Layout& layout);

 private:
  struct Tally;
  struct Room {
    double free = 0;
    double size = 0;
  };
  using Rooms = std::map<Slot, Room>;

  /// Returns the room of each holder of the ring.
  Result<Rooms> rooms(const Layout& layout);
  Result<void> check_room_since(const Rooms& before, const Layout& layout, double moved);
  Task<Result<void>> count_some(Tally* tally);
  Task<Result<void>> count_in_column(Tally* tally, std::uint32_t column);
  Task<Result<void>> merge_piece(protocol::MergePieceRequest request, std::optional<BlockIndex>* next);
  template <class Request>
  Task<Result<typename Request::Reply>> ask_primary(Range range, Request request);

  Leading& leading_;
  SlotCalls& calls_;
};

}  // namespace mendfs::metaserver
