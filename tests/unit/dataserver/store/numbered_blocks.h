// Numbered blocks for the tests of the recovery.
#pragma once

#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test::recovery_test {

inline RunSpec spec_of(std::uint64_t number) {
  return {.first = 3 * number, .count = 1, .version = {1, number + 1}, .seed = number};
}

/// A store with `count` blocks, synced after each tenth, adopted as complete for range 0.
inline void fill(StoreFixture& fixture, std::uint64_t count) {
  fixture.store->superblock().ranges.push_back({Range{0}, true, 0});
  REQUIRE(sim::run(fixture.world, fixture.store->save_superblock()));
  for (std::uint64_t i = 0; i < count; ++i) {
    fixture.append(spec_of(i));
    if (i % 10 == 9) fixture.sync();
  }
}

inline bool complete(StoreFixture& fixture) { return fixture.store->superblock().range_state(Range{0})->complete; }

/// How many of the blocks read as they were written; the others must be known as bad or be gone.
inline std::uint64_t count_good(StoreFixture& fixture, std::uint64_t count) {
  std::uint64_t good = 0;
  for (std::uint64_t i = 0; i < count; ++i) {
    const ReadPiece piece = fixture.read_one(3 * i);
    if (piece.state != BlockState::Data) continue;
    REQUIRE(bytes_of_piece(piece) == expected_block(spec_of(i), 0));
    ++good;
  }
  return good;
}

inline void delete_index(StoreFixture& fixture) { REQUIRE(fixture.process.kv().destroy("index")); }

}  // namespace mendfs::store::test::recovery_test
