#include <catch2/catch.hpp>

#include "tests/unit/metaserver/log/log_fixture.h"

namespace mendfs::metaserver {

TEST_CASE("a log forgets its end, wherever a segment begins", "[log]") {
  constexpr std::size_t kCount = 60;  // some segments
  for (LogIndex from = 1; from <= kCount + 1; ++from) {
    LogFixture fixture(from);
    REQUIRE(fixture.open().ok());
    for (std::size_t i = 1; i <= kCount; i += 5) REQUIRE(fixture.append(texts(i, 5)).ok());
    REQUIRE(sim::run(fixture.world(), fixture.log().drop_from(from)).ok());
    CHECK(fixture.log().accepted() == from - 1);
    CHECK(fixture.entries() == texts(1, from - 1));

    REQUIRE(fixture.append({"other", "entries"}).ok());
    REQUIRE(fixture.sync().ok());
    fixture.cut_power();
    REQUIRE(fixture.open().ok());
    std::vector<std::string> expected = texts(1, from - 1);
    expected.insert(expected.end(), {"other", "entries"});
    CHECK(fixture.entries() == expected);
  }
}

TEST_CASE("a kill may bring back what was forgotten, but only from the beginning on", "[log]") {
  LogFixture fixture;
  REQUIRE(fixture.open().ok());
  for (std::size_t i = 1; i <= 60; i += 5) REQUIRE(fixture.append(texts(i, 5)).ok());
  REQUIRE(sim::run(fixture.world(), fixture.log().drop_from(12)).ok());
  fixture.kill();
  REQUIRE(fixture.open().ok());
  const LogIndex last = fixture.log().accepted();
  CHECK(last >= 11);
  CHECK(fixture.entries() == texts(1, last));
}

TEST_CASE("a log goes on behind a checkpoint that it does not reach", "[log]") {
  LogFixture fixture;
  REQUIRE(fixture.open().ok());
  for (std::size_t i = 1; i <= 60; i += 5) REQUIRE(fixture.append(texts(i, 5)).ok());
  REQUIRE(sim::run(fixture.world(), fixture.log().restart_at(1000)).ok());
  CHECK(fixture.log().first() == 1000);
  CHECK(fixture.log().accepted() == 999);
  REQUIRE(fixture.append({"a", "b"}).ok());
  REQUIRE(fixture.sync().ok());
  fixture.cut_power();
  REQUIRE(fixture.open().ok());
  CHECK(fixture.log().first() == 1000);
  CHECK(fixture.entries() == std::vector<std::string>{"a", "b"});
}

TEST_CASE("a power cut while several segments are trimmed leaves no gap", "[log]") {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    LogFixture fixture(seed);
    REQUIRE(fixture.open().ok());
    for (std::size_t i = 1; i <= 100; ++i) REQUIRE(fixture.append(texts(i, 1)).ok());
    REQUIRE(fixture.sync().ok());
    fixture.disk().set_fault([](sim::DiskOperation operation, const std::string& /*name*/) -> std::optional<Error> {
      if (operation != sim::DiskOperation::SyncDirectory) return std::nullopt;
      return Error{ErrorCode::Io, "the power goes"};
    });
    CHECK_FALSE(sim::run(fixture.world(), fixture.log().trim(100)).ok());
    fixture.disk().set_fault({});
    fixture.cut_power();
    REQUIRE(fixture.open().ok());
    const std::size_t first = fixture.log().first();
    CHECK(fixture.entries() == texts(first, 101 - first));
  }
}

}  // namespace mendfs::metaserver
