#include "dataserver/store/tables/cut_table.h"

#include <algorithm>

#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test::cut_table_test {
namespace {

/// A record of cuts as versions stored it that knew of no moves.
struct OldCutsMeta {
  InodeNumber inode = 0;
  CutList cuts;
  bool deleted = false;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("cuts", cuts);
    v("deleted", deleted);
  }
};
/// What their index had of it.
struct OldCutEntry {
  CutList cuts;
  bool deleted = false;
  Position position = 0;
  template <class V>
  void fields(V& v) {
    v("cuts", cuts);
    v("deleted", deleted);
    v("position", position);
  }
};

CutList one_cut() {
  CutList cuts;
  cuts.add({1, 100});
  return cuts;
}

/// Puts records at the end of the log, as if an earlier version had written them.
void write_old(StoreFixture& fixture, const std::vector<OldCutsMeta>& metas) {
  const Position end = fixture.store->position();
  fixture.stop(false);
  std::string records;
  for (const OldCutsMeta& meta : metas) records += encode_small(RecordType::Cuts, end + records.size(), pack(meta));
  const std::string segment = fixture.segments().back();
  std::string content = *fixture.process.disk().content(segment);
  content.resize(std::max<std::size_t>(content.size(), offset_of(end) + records.size()));
  content.replace(offset_of(end), records.size(), records);
  fixture.process.disk().put(segment, std::move(content));
  fixture.open();
  CHECK_FALSE(fixture.store->recovery().records_lost);
}

void lose_index(StoreFixture& fixture) {
  fixture.flush();
  fixture.stop(false);
  fixture.process.kv().corrupt("index", ErrorCode::Corruption);
  fixture.open();
  REQUIRE(fixture.store->recovery().index_rebuilt);
  CHECK_FALSE(fixture.store->recovery().records_lost);
}

InodeNumber place_of(StoreFixture& fixture, InodeNumber inode) {
  const Result<FileCuts> known = fixture.store->cuts(inode);
  REQUIRE(known);
  CHECK(known->deleted == (known->moved_to.number != 0));
  return known->moved_to.number;
}

}  // namespace

TEST_CASE("what is heard of a file leads to the same, in whatever order", "[store]") {
  std::vector<protocol::CutRecord> heard{{7, one_cut()}, deletion_of(7), deletion_of(7, 8), deletion_of(7, 9)};
  const auto by_place = [](const auto& a, const auto& b) {
    return std::pair(a.deleted, a.moved_to.number) < std::pair(b.deleted, b.moved_to.number);
  };
  do {
    CutEntry entry;
    for (const protocol::CutRecord& record : heard) (void)entry.merge(record);
    CHECK(entry.is_said_by(deletion_of(7, 9)));
    for (const protocol::CutRecord& record : heard) CHECK_FALSE(entry.merge(record));
  } while (std::next_permutation(heard.begin(), heard.end(), by_place));
}

TEST_CASE("a deletion says for ever where the bytes are now", "[store]") {
  StoreFixture fixture;
  fixture.append({.count = 4, .version = {1, 1}});
  const std::vector<protocol::CutRecord> records{deletion_of(7, 20), deletion_of(8), deletion_of(8, 21), deletion_of(9),
                                                 deletion_of(9)};
  REQUIRE(fixture.store->add_cuts(records));
  const Position end = fixture.store->position();
  REQUIRE(fixture.store->add_cuts(records));
  CHECK(fixture.store->position() == end);
  // The better one wins, whichever comes first.
  REQUIRE(fixture.store->add_cuts(deletion_of(9, 22)));
  REQUIRE(fixture.store->add_cuts(deletion_of(9)));
  for (int i = 0; i < 4; ++i) {
    CAPTURE(i);
    for (const InodeNumber inode : {7, 8, 9}) {
      CHECK(fixture.store->cuts(inode)->moved_to == deletion_of(inode, inode + 13).moved_to);
      std::vector<protocol::CutRecord> told = fixture.list(Range{0}).cuts;
      std::erase_if(told, [&](const protocol::CutRecord& record) {
        return record.inode != inode || record.moved_to.number == 0;
      });
      REQUIRE(told.size() == 1);
      CHECK(told.front().moved_to == deletion_of(inode, inode + 13).moved_to);
    }
    CHECK(fixture.read_one(0).state == BlockState::Absent);
    if (i == 0) fixture.restart();
    if (i == 1) lose_index(fixture);
    if (i == 2) fixture.restart(true);
  }
}

TEST_CASE("moved files outlive the segments that said so", "[store]") {
  StoreFixture fixture;
  constexpr InodeNumber kFiles = 1000;
  for (InodeNumber inode = 1; inode <= kFiles; ++inode) {
    fixture.append({.inode = inode, .count = 4, .version = {1, inode}});
    REQUIRE(fixture.store->add_cuts(deletion_of(inode, inode % 2 == 0 ? inode + kFiles : 0)));
  }
  const std::string first = fixture.segments().front();
  fixture.compact();
  CHECK(fixture.segments().front() != first);
  // They are no garbage: there is nothing more to move.
  const Position end = fixture.store->position();
  fixture.compact();
  CHECK(fixture.store->position() == end);
  for (const bool index_is_lost : {false, true}) {
    if (index_is_lost) lose_index(fixture);
    for (InodeNumber inode = 2; inode <= kFiles; inode += 2) REQUIRE(place_of(fixture, inode) == inode + kFiles);
    for (InodeNumber inode = 1; inode <= kFiles; inode += 2) REQUIRE(fixture.store->cuts(inode)->deleted);
  }
}

TEST_CASE("a kill between two records leaves the first, and the rest can be told again", "[store]") {
  StoreFixture fixture;
  const std::vector<protocol::CutRecord> records{deletion_of(7, 20), deletion_of(8, 21)};
  REQUIRE(fixture.store->add_cuts(records.front()));
  const Position between = fixture.store->position();
  REQUIRE(fixture.store->add_cuts(records));
  const bool is_torn = GENERATE(false, true);
  fixture.stop(false);
  const std::string segment = fixture.segments().back();
  const std::string content = *fixture.process.disk().content(segment);
  fixture.process.disk().put(segment, content.substr(0, offset_of(between) + (is_torn ? 60 : 0)));
  fixture.open();
  CHECK_FALSE(fixture.store->recovery().records_lost);
  CHECK(place_of(fixture, 7) == 20);
  CHECK(place_of(fixture, 8) == 0);
  REQUIRE(fixture.store->add_cuts(records));
  fixture.restart();
  CHECK(place_of(fixture, 8) == 21);
}

TEST_CASE("cuts and deletions of earlier versions are read, and can be bettered", "[store]") {
  StoreFixture fixture;
  fixture.append({.inode = 7, .count = 4, .version = {1, 1}});
  fixture.append({.inode = 8, .count = 4, .version = {1, 2}});
  write_old(fixture, {{7, one_cut(), true}, {8, one_cut(), false}});
  const auto check = [&](InodeNumber place) {
    CHECK(fixture.store->cuts(7)->deleted);
    CHECK(fixture.store->cuts(7)->moved_to.number == place);
    CHECK(fixture.store->cuts(8)->cuts == one_cut());
    CHECK_FALSE(fixture.store->cuts(8)->deleted);
  };
  check(0);
  // They are moved as they are.
  for (std::uint64_t i = 0; fixture.segments().size() < 3; ++i) {
    REQUIRE(i < 1000);
    fixture.append({.inode = 9, .first = 24 * i, .count = 8, .version = {2, i + 1}});
  }
  const std::string first = fixture.segments().front();
  REQUIRE(fixture.store->add_cuts(deletion_of(9)));
  fixture.compact();
  CHECK(fixture.segments().front() != first);
  lose_index(fixture);
  check(0);
  REQUIRE(fixture.store->add_cuts(deletion_of(7, 20)));
  check(20);
  lose_index(fixture);
  check(20);
}

TEST_CASE("an index of an earlier version is read", "[store]") {
  const Result<CutEntry> entry = unpack<CutEntry>(pack(OldCutEntry{one_cut(), false, 77}));
  REQUIRE(entry);
  CHECK(entry->is_said_by({7, one_cut()}));
  CHECK((entry->position == 77 && entry->moved_to.number == 0));
}

}  // namespace mendfs::store::test::cut_table_test
