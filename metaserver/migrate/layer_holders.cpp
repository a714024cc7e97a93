#include "metaserver/migrate/layer_holders.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/rare.h"
#include "block/placement.h"
#include "env/future.h"
#include "metaserver/cluster/disk_use.h"
#include "protocol/control/check_blocks.h"

namespace mendfs::metaserver {
namespace {

/// A piece waits for a sync on each holder, and for compaction.
constexpr Duration kPiecePatience = std::chrono::seconds(30);
/// This much may be stored twice until a merge ends.
constexpr std::uint64_t kStoredTwiceMax = 2u << 20;
constexpr double kFreeForPeople = 0.05;
constexpr double kFreeAfterLargeCopy = 0.25;

/// One piece of each range brings a disk about this much at most.
constexpr double kMovedInRound = 1u << 20;
/// What a merge may take of a disk that is short of space, before compaction gives it back: some segments.
constexpr double kTakenPart = 0.001;
constexpr double kTakenMin = 4u << 20;
constexpr double kTakenMax = 256u << 20;

Result<void> first_failure(const std::vector<Result<void>>& results) {
  for (const Result<void>& result : results)
    if (!result.ok()) return result;
  return {};
}

}  // namespace

/// Counts the bytes of one layer, some in each column at a time.
struct LayerHolders::Tally {
  Tally(InodeNumber layer, const Layout& of, std::uint64_t begin, std::uint64_t end)
      : number(layer), layout(of), block_count((end + of.block_size - 1) / of.block_size) {
    for (const Range range : all_ranges(layout))
      next.push_back(first_in_range(begin / layout.block_size, range, layout));
  }
  bool is_done() const { return std::ranges::min(next) >= block_count; }

  InodeNumber number;
  Layout layout;
  std::uint64_t block_count;
  std::uint64_t bytes = 0;
  std::vector<BlockIndex> next;  // indexed by column
};

template <class Request>
Task<Result<typename Request::Reply>> LayerHolders::ask_primary(Range range, Request request) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const HolderList* const list = ring->lists->find(range);
  if (list == nullptr || list->holders.empty()) co_return Error{ErrorCode::Unavailable, "nobody holds the layers"};
  co_return co_await calls_.call<Request>(list->primary(), std::move(request), kPiecePatience);
}

Task<Result<void>> LayerHolders::count_some(Tally* tally) {
  std::vector<Task<Result<void>>> columns;
  for (std::uint32_t column = 0; column < tally->next.size(); ++column)
    if (tally->next[column] < tally->block_count) columns.push_back(count_in_column(tally, column));
  const std::vector<Result<void>> counted = co_await all_of(leading_.loop, std::move(columns));
  co_return first_failure(counted);
}

Task<Result<void>> LayerHolders::count_in_column(Tally* tally, std::uint32_t column) {
  const Layout layout = tally->layout;
  BlockIndex& next = tally->next[column];
  const BlockRun blocks = protocol::column_from(next, layout.striping(), tally->block_count);
  protocol::CheckRequest request;
  request.parts.push_back({tally->number, layout, blocks, false});
  MENDFS_CO_TRY(const protocol::CheckReply reply, co_await ask_primary(range_of(next, layout), std::move(request)));
  if (!protocol::goes_on(reply, 1)) co_return Error{ErrorCode::Malformed, "a dataserver tells of no block"};
  for (const protocol::CheckedRun& run : reply.parts.front().runs) {
    if (run.state == protocol::BlockState::Unknown)
      co_return Error{ErrorCode::Unavailable, "a replica is being rebuilt"};
    if (run.state == protocol::BlockState::Data) tally->bytes += std::uint64_t{run.count} * layout.block_size;
    next = layout.striping().advance(next, run.count);
  }
  co_return Result<void>();
}

Task<Result<protocol::MergeWay>> LayerHolders::choose_way(protocol::FileRef pair, std::uint64_t end) {
  // Beyond the limit the lower layer does not show, so what goes down there cannot leave the upper one before the end.
  Tally beyond(pair.inode, pair.layout, std::min(pair.below.front().limit, end), end);
  while (!beyond.is_done()) {
    MENDFS_CO_TRY_VOID(co_await count_some(&beyond));
    if (beyond.bytes > kStoredTwiceMax) co_return protocol::MergeWay::Upwards;
  }
  Tally upper(pair.inode, pair.layout, 0, end);
  Tally lower(pair.below.front().number, pair.layout, 0, end);
  for (;;) {
    const bool is_upper_smaller = upper.bytes <= lower.bytes;
    Tally* const smaller = is_upper_smaller ? &upper : &lower;
    if (smaller->is_done()) co_return is_upper_smaller ? protocol::MergeWay::Downwards : protocol::MergeWay::Upwards;
    MENDFS_CO_TRY_VOID(co_await count_some(smaller));
  }
}

/// The ranges go side by side, as they were written. So whole segments die, and compaction has little to move.
Task<Result<void>> LayerHolders::merge(protocol::FileRef layers, protocol::MergeWay way) {
  MENDFS_ASSERT(way == protocol::MergeWay::DropHidden ? !layers.below.empty() : layers.below.size() == 1);
  std::vector<std::optional<BlockIndex>> next;
  next.reserve(layers.layout.slot_count);
  for (const BlockIndex first : column_starts(0, kEndless, layers.layout)) next.emplace_back(first);
  protocol::MergePieceRequest request;
  request.start = leading_.incarnation.start;
  request.layers = std::move(layers);
  request.way = way;
  MENDFS_CO_TRY(const Rooms before, rooms(request.layers.layout));
  for (double moved = 0;; moved += kMovedInRound) {
    if (std::ranges::none_of(next, [](const auto& first) { return first.has_value(); })) co_return Result<void>();
    if (way != protocol::MergeWay::DropHidden)
      MENDFS_CO_TRY_VOID(check_room_since(before, request.layers.layout, moved));
    MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
    request.cluster = ring->cluster.cluster;
    request.layers.lists = ring->lists->newest();
    std::vector<Task<Result<void>>> pieces;
    for (std::optional<BlockIndex>& first : next) {
      if (!first) continue;
      request.first = *first;
      pieces.push_back(merge_piece(request, &first));
    }
    const std::vector<Result<void>> merged = co_await all_of(leading_.loop, std::move(pieces));
    MENDFS_CO_TRY_VOID(first_failure(merged));
  }
}

Task<Result<void>> LayerHolders::merge_piece(protocol::MergePieceRequest request, std::optional<BlockIndex>* next) {
  const Range range = range_of(request.first, request.layers.layout);
  MENDFS_CO_TRY(const protocol::MergePieceReply reply, co_await ask_primary(range, std::move(request)));
  *next = reply.next;
  co_return Result<void>();
}

/// Compaction leaves dropped bytes where they lie among many that stay. Others write too, so no more than `moved`
/// counts.
Result<void> LayerHolders::check_room_since(const Rooms& before, const Layout& layout, double moved) {
  MENDFS_TRY(const Rooms now, rooms(layout));
  for (const auto& [slot, room] : now) {
    if (!before.contains(slot) || room.free >= room.size * kFreeAfterLargeCopy) continue;
    const bool is_scarce = room.free < room.size * kFreeForPeople;
    const double allowed = is_scarce ? kTakenMin : std::clamp(room.size * kTakenPart, kTakenMin, kTakenMax);
    if (std::min(before.at(slot).free - room.free, moved) > allowed) {
      rare_branch<"merge: a disk runs short in the middle">();
      return Error{ErrorCode::NoSpace, "a disk runs short"};
    }
  }
  return {};
}

Result<LayerHolders::Rooms> LayerHolders::rooms(const Layout& layout) {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  const DiskUse use(*ring, *leading_.map.watch());
  Rooms all;
  for (const Range range : all_ranges(layout)) {
    const HolderList* const list = ring->lists->find(range);
    if (list == nullptr) continue;
    for (const Holder& holder : list->holders) all[holder.slot] = {use.free_now(holder.slot), use.size(holder.slot)};
  }
  return all;
}

bool LayerHolders::has_room_for_pieces(const Layout& layout) {
  const Result<Rooms> all = rooms(layout);
  return all.ok() && std::ranges::all_of(*all, [](const auto& room) {
           return room.second.free >= std::min<double>(kStoredTwiceMax, room.second.size * kFreeForPeople);
         });
}

}  // namespace mendfs::metaserver
