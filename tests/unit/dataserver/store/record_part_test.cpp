#include "dataserver/store/format/record_part.h"

#include "tests/unit/dataserver/store/store_fixture.h"

namespace mendfs::store::test {
namespace {

constexpr std::uint32_t kLong = 1024;

StoredRun part_of_run(std::uint32_t count_in_record, std::uint32_t skip, std::uint32_t count) {
  RunSpec spec{.count = count_in_record, .version = {1, 1}, .last_size = 300};
  const StoredRun whole = stored_run(make_run(spec).header, position_of(3, 4096));
  return part_of(whole, whole.first + skip, whole.first + skip + count);
}

}  // namespace

TEST_CASE("of a long record only its head and what belongs to the part is read", "[record_part]") {
  const PartOffsets offsets = part_offsets(part_of_run(kLong, 400, 2));
  const std::size_t head_size = offsets.head.end;
  std::vector<Extent> extents;
  add_extents(nullptr, position_of(3, 4096), offsets, reading_of({&offsets, 1}), extents);
  REQUIRE(extents.size() == 3);
  CHECK(extents[0].offset == 4096);
  CHECK(extents[0].size == head_size);
  CHECK(extents[1].offset == 4096 + head_size + 400 * sizeof(Digest));
  CHECK(extents[1].size == 2 * sizeof(Digest));
  CHECK(extents[2].offset == 4096 + head_size + kLong * sizeof(Digest) + 400 * kBlockSizeDefault);
  CHECK(extents[2].size == 2 * kBlockSizeDefault);
  CHECK(offsets.size() == extents[0].size + extents[1].size + extents[2].size);
  for (const Extent& extent : extents) CHECK(extent.how == Reading::Around);
}

TEST_CASE("what lies close together in a record is read at once", "[record_part]") {
  const auto read_count = [](std::uint32_t count_in_record, std::uint32_t skip, std::uint32_t count) {
    return part_offsets(part_of_run(count_in_record, skip, count)).reads.size();
  };
  CHECK(read_count(kLong, 0, kLong) == 1);
  CHECK(read_count(8, 4, 2) == 1);
  CHECK(read_count(100, 40, 2) == 2);
  CHECK(read_count(kLong, 100, 2) == 2);
  // Of a large part the digests before it are read too.
  CHECK(read_count(kLong, 0, 512) == 1);
  CHECK(read_count(kLong, 512, 512) == 2);
}

TEST_CASE("a small part is read as the large one beside it", "[record_part]") {
  const PartOffsets small = part_offsets(part_of_run(kLong, 0, 8));
  const PartOffsets large = part_offsets(part_of_run(kLong, 512, 512));
  CHECK(reading_of(std::vector{small, small}) == Reading::Around);
  CHECK(reading_of(std::vector{large, small}) == Reading::Passing);
}

TEST_CASE("each block of a long record is read by itself, and damage in it is seen", "[record_part]") {
  StoreFixture fixture;
  const RunSpec spec{.count = kLong, .version = {1, 1}, .last_size = 300};
  fixture.append(spec);
  const std::size_t size = test_block_size();
  std::string expected(text_of(make_run(spec).data));
  expected.resize(kLong * size);
  for (std::uint32_t i = 0; i < kLong; i += 7) {
    const ReadPiece piece = fixture.read_one(3 * i);
    REQUIRE(piece.state == BlockState::Data);
    REQUIRE(bytes_of_piece(piece) == expected.substr(i * size, size));
  }
  for (const DamageMode mode : {DamageMode::Flip, DamageMode::Zero}) {
    const BlockIndex damaged = mode == DamageMode::Flip ? 3 * 500 : 3 * 700;
    REQUIRE(sim::run(fixture.world, fixture.store->damage(7, test_run(damaged, 1), mode, 1)));
    CHECK(fixture.read_one(damaged).state == BlockState::Bad);
    CHECK(fixture.read_one(damaged + 3).state == BlockState::Data);
  }
}

}  // namespace mendfs::store::test
