#include "metaserver/cluster/cut_board.h"

#include <catch2/catch.hpp>

#include "metaserver/namespace/records/limits.h"

namespace mendfs::metaserver {
namespace {

constexpr Uuid kFirstStart{1, 1};
constexpr Time kBegin{};
using Slots = std::set<Slot>;

CutBoard::Item cut_item(InodeNumber inode, std::uint64_t number, std::uint32_t ring = 0) {
  CutBoard::Item item{.inode = inode, .ring = ring, .record = {}};
  item.record.inode = inode;
  item.record.cuts.add({.number = number, .size = 0});
  return item;
}

CutBoard::Item deletion_item(InodeNumber inode, std::uint32_t ring = 0) {
  CutBoard::Item item = cut_item(inode, 1, ring);
  item.record.deleted = true;
  return item;
}

/// With the holders of ring 0, 1, ...
void set_rings(CutBoard& board, const std::vector<std::vector<Slot>>& rings) {
  HolderTable lists;
  for (std::uint32_t ring = 0; ring < rings.size(); ++ring) {
    for (const HolderList& list : first_lists(ring + 1, rings[ring], 1, 1)) lists.update(list);
    for (const Slot slot : rings[ring]) board.set_start(slot, kFirstStart);
  }
  board.set_holders(lists);
}

CutBoard board_of(const std::vector<std::vector<Slot>>& rings) {
  CutBoard board;
  set_rings(board, rings);
  return board;
}

CutBoard wide_board() { return board_of({{0, 1}, {2, 3}, {4, 5, 6}}); }

void call_slots(CutBoard& board, const Slots& slots) {
  for (const Slot slot : slots) REQUIRE(board.acknowledge(slot, kFirstStart, board.next_batch(slot)));
}

}  // namespace

TEST_CASE("a cut is done when every holder has recorded it", "[cuts]") {
  CutBoard board = board_of({{0, 1}});
  board.add(cut_item(1, 1));
  board.add(deletion_item(2));
  CHECK(board.due(kBegin) == Slots{0, 1});
  CHECK(board.next_batch(0).records.size() == 2);
  call_slots(board, {0});
  CHECK(board.done().empty());
  CHECK_FALSE(board.is_at_holders(1));
  CHECK(board.due(kBegin) == Slots{1});
  call_slots(board, {1});
  CHECK(board.is_at_holders(1));
  const std::vector<CutBoard::Item> done = board.done();
  REQUIRE(done.size() == 2);
  CHECK(done[1].record.deleted);
  for (const CutBoard::Item& item : done) board.remove(item);
  CHECK(board.size() == 0);
  CHECK(board.due(kBegin + 2 * CutBoard::kSpreadAfter).empty());
}

TEST_CASE("a move is done when the holders of the new ring have it too", "[cuts]") {
  CutBoard board = board_of({{0, 1}, {2}, {3}});
  protocol::FileRef moved;
  moved.inode = 2;
  moved.layout.ring = 2;
  CutBoard::Item item = deletion_item(1);
  SECTION("told with the old bytes") { item.record.moved_to = {moved.inode, moved.layout}; }
  SECTION("told as the newest top") { item.before.emplace_back().newest = moved; }
  board.add(item);
  CHECK(board.due(kBegin) == Slots{0, 1, 2});
  call_slots(board, {0, 1});
  CHECK(board.is_at_holders(1));
  CHECK(board.done().empty());
  CutBoard crowded = board;
  crowded.drop_waiting_for({2});
  CHECK(crowded.size() == 0);
  call_slots(board, {2});
  CHECK(board.done().size() == 1);
}

TEST_CASE("many new deletions do not keep an older one or a snapshot from being done", "[cuts]") {
  CutBoard board = board_of({{0, 1}, {0, 1}});
  CutBoard::Item snapshot = deletion_item(1);
  snapshot.is_snapshot = true;
  board.add(snapshot);
  board.add(deletion_item(2, 1));
  for (InodeNumber inode = 3; inode < 10; ++inode) board.add(deletion_item(inode));
  call_slots(board, {0, 1});
  std::vector<InodeNumber> inodes;
  for (const CutBoard::Item& item : board.done(3)) inodes.push_back(item.inode);
  CHECK(inodes == std::vector<InodeNumber>{1, 2, 3});
}

TEST_CASE("the holders of the file are called at once, the others later, and half of all suffice", "[cuts]") {
  CutBoard board = wide_board();
  board.add(cut_item(1, 1, 1));
  CHECK(board.due(kBegin) == Slots{2, 3});
  call_slots(board, {2, 3});
  CHECK(board.is_at_holders(1));
  // A file that is truncated again and again does not put it off.
  board.add(cut_item(1, 2, 1));
  CHECK(board.due(kBegin + CutBoard::kSpreadAfter - Duration(1)) == Slots{2, 3});
  call_slots(board, {2, 3});
  CHECK(board.due(kBegin + CutBoard::kSpreadAfter) == Slots{0, 1, 4, 5, 6});
  call_slots(board, {0});
  CHECK(board.done().empty());  // four others could recover the metaservers' group without a word of it
  call_slots(board, {6});
  CHECK(board.done().size() == 1);
}

TEST_CASE("any number of other dataservers does not stand in for a holder", "[cuts]") {
  CutBoard board = wide_board();
  board.add(deletion_item(1, 0));
  board.add(deletion_item(2, 1));
  call_slots(board, {1, 2, 3, 4, 5, 6});
  CHECK_FALSE(board.is_at_holders(1));
  REQUIRE(board.done().size() == 1);
  CHECK(board.done()[0].inode == 2);
}

TEST_CASE("the others are called early for a full batch, and for a file with many cuts", "[cuts]") {
  CutBoard board = wide_board();
  for (InodeNumber inode = 1; inode < CutBoard::kBatchMax - 1; ++inode) board.add(deletion_item(inode));
  CHECK(board.due(kBegin) == Slots{0, 1});
  SECTION("a full batch") {
    for (InodeNumber inode = 5000; inode < 5010; ++inode) board.add(deletion_item(inode));
  }
  SECTION("many cuts") {
    CutBoard::Item item = cut_item(5000, 1);
    for (std::uint64_t number = 2; number < kCutCountMax / 2; ++number) item.record.cuts.add({number, number});
    board.add(item);
  }
  CHECK(board.due(kBegin).size() == 7);
  CHECK(board.next_batch(4).records.size() <= CutBoard::kBatchMax);
}

TEST_CASE("a cut does not wait for a dataserver that is no holder any more, but for one that came in", "[cuts]") {
  CutBoard board = board_of({{0, 1}});
  board.add(cut_item(1, 1));
  call_slots(board, {0});
  set_rings(board, {{0, 2}});
  CHECK(board.done().empty());
  CHECK(board.due(kBegin) == Slots{2});
  set_rings(board, {{0}});
  CHECK(board.done().size() == 1);
  set_rings(board, {});
  CHECK(board.done().empty());
}

TEST_CASE("a newer cut is told again, and an old acknowledgement does not count for it", "[cuts]") {
  CutBoard board = board_of({{0, 1}});
  board.add(cut_item(1, 1));
  const CutBoard::Batch old = board.next_batch(0);
  call_slots(board, {1});
  CHECK(board.add(cut_item(1, 2)));
  CHECK_FALSE(board.add(cut_item(1, 2)));
  CHECK_FALSE(board.add(cut_item(1, 1)));
  board.acknowledge(0, kFirstStart, old);
  board.remove(cut_item(1, 1));
  CHECK(board.due(kBegin) == Slots{0, 1});
  call_slots(board, {0});
  CHECK(board.done().empty());
  call_slots(board, {1});
  CHECK(board.done().size() == 1);
}

TEST_CASE("what a dataserver acknowledged before its last start does not count", "[cuts]") {
  const Uuid second{2, 2};
  CutBoard board = board_of({{0, 1}});
  board.add(deletion_item(1));
  call_slots(board, {0});
  board.add(deletion_item(2));
  call_slots(board, {1});
  const CutBoard::Batch under_way = board.next_batch(0);
  // Its disk was wiped, and filled from the other one, which had not heard of the deletion yet.
  board.set_start(0, second);
  CHECK_FALSE(board.acknowledge(0, kFirstStart, under_way));
  CHECK_FALSE(board.acknowledge(0, second, under_way));
  CHECK(board.done().empty());
  REQUIRE(board.next_batch(0).records.size() == 2);
  CHECK(board.acknowledge(0, second, board.next_batch(0)));
  CHECK(board.done().size() == 2);
}

TEST_CASE("a deletion is newer than any cut", "[cuts]") {
  CutBoard board = board_of({{0}});
  board.add(cut_item(1, 9));
  CHECK(board.add(deletion_item(1)));
  CHECK_FALSE(board.add(cut_item(1, 10)));
  CHECK(board.next_batch(0).records.at(0).deleted);
}

TEST_CASE("to make room, only what waits for silent dataservers alone is dropped", "[cuts]") {
  CutBoard board = wide_board();
  board.add(deletion_item(1, 0));
  board.add(deletion_item(2, 1));
  call_slots(board, {1, 2, 3});
  board.add(deletion_item(3, 0));
  board.drop_waiting_for({0});
  CHECK(board.add(deletion_item(1, 0)));
  CHECK_FALSE(board.add(deletion_item(2, 1)));
  CHECK_FALSE(board.add(deletion_item(3, 0)));
}

}  // namespace mendfs::metaserver
