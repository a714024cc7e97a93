#include <catch2/catch.hpp>

#include "dataserver/store/format/superblock.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/raft/message.h"
#include "tests/sim/world/world.h"
#include "tests/unit/metaserver/namespace/namespace_fixture.h"

namespace mendfs::metaserver {
namespace {

using Catch::Contains;

constexpr Level kNextLevel = kLevel + 1;

struct Point {
  std::uint8_t x = 0;
  std::uint8_t depth = 9;
  std::uint8_t y = 0;
  bool operator==(const Point&) const = default;
  template <class V>
  void fields(V& v) {
    v("x", x);
    v.since(17, "depth", depth);
    v("y", y);
  }
};

struct Drawing {
  std::vector<Point> points;
  std::uint8_t first = 0;
  std::uint8_t second = 0;
  bool operator==(const Drawing&) const = default;
  template <class V>
  void fields(V& v) {
    v("points", points);
    v.tail("first", first);
    v.tail("second", second);
  }
};

/// What an inode record becomes with its next field.
struct InodeWithBirth {
  InodeRecord record;
  std::int64_t birth = 0;
  template <class V>
  void fields(V& v) {
    record.fields(v);
    v.since(17, "birth", birth);
  }
};

std::string bytes(std::initializer_list<char> values) { return values; }

}  // namespace

TEST_CASE("a new field may stand anywhere, also in a list", "[levels]") {
  const Drawing drawing{{{1, 2, 3}, {4, 5, 6}}};
  CHECK(pack(drawing) == level_mark(17) + bytes({2, 0, 0, 0, 1, 2, 3, 4, 5, 6}));
  CHECK(*unpack<Drawing>(pack(drawing)) == drawing);
  CHECK(pack(drawing, 16) == bytes({2, 0, 0, 0, 1, 3, 4, 6}));
  CHECK(*unpack<Drawing>(pack(drawing, 16)) == Drawing{{{1, 9, 3}, {4, 9, 6}}});
}

TEST_CASE("a tail field is left out only if nothing comes after it", "[levels]") {
  CHECK(pack(Drawing{{}, 0, 0}) == bytes({0, 0, 0, 0}));
  CHECK(pack(Drawing{{}, 7, 0}) == bytes({0, 0, 0, 0, 7}));
  CHECK(pack(Drawing{{}, 0, 8}) == bytes({0, 0, 0, 0, 0, 8}));
  const std::vector<Drawing> drawings(2);
  CHECK(*unpack<std::vector<Drawing>>(pack(drawings)) == drawings);
}

TEST_CASE("the next field of an inode is not taken for its data number", "[levels]") {
  InodeWithBirth inode;
  inode.record.attributes.inode = 5;
  inode.birth = 1234;
  const Result<InodeWithBirth> read = unpack<InodeWithBirth>(pack(inode));
  CHECK(read->record.attributes.data() == 5);
  CHECK(read->birth == 1234);
  CHECK(unpack<InodeWithBirth>(pack(inode.record, 16))->birth == 0);
}

TEST_CASE("what a newer version has packed is refused with a sentence", "[levels]") {
  const Result<Point> point = unpack<Point>(level_mark(kNextLevel) + bytes({1, 2, 3}));
  REQUIRE(point.code() == ErrorCode::Refused);
  CHECK_THAT(point.error().message, Contains("install the newer version"));
  CHECK(decode_command(level_mark(kNextLevel) + encode(Command{})).code() == ErrorCode::Refused);
}

TEST_CASE("a metaserver refuses a level that it does not work at", "[levels]") {
  std::string message = raft::encode(raft::Message{});
  REQUIRE(raft::decode_message(message).ok());
  message[0] = GENERATE(char{1}, char{17}, char{18}, char{kNextLevel});
  const Result<raft::Message> refused = raft::decode_message(message);
  REQUIRE(refused.code() == ErrorCode::Refused);
  CHECK_THAT(refused.error().message,
             Contains(message[0] == char{kNextLevel} ? "install the newer version" : "the same version"));
}

TEST_CASE("the next release packs what this one can read, until the filesystem has its level", "[levels]") {
  const Drawing drawing{{{1, 2, 3}}};
  const std::string of_this = pack(drawing);
  std::string of_next;
  {
    ProgramLevels next{.newest = kNextLevel};
    const WithLevels levels(next);
    use_level(kLevel);
    CHECK(pack(drawing) == of_this);
    use_level(kNextLevel + 1);
    CHECK(level_in_use() == kLevel);
    use_level(kNextLevel);
    of_next = pack(drawing);
    CHECK(level_of_packed(of_next) == kNextLevel);
    CHECK(*unpack<Drawing>(of_next) == drawing);
    CHECK(*unpack<Drawing>(of_this) == drawing);
  }
  CHECK(unpack<Drawing>(of_next).code() == ErrorCode::Refused);
}

TEST_CASE_METHOD(NamespaceFixture, "a command is applied at the level of the state, whatever the program has heard",
                 "[levels]") {
  ProgramLevels next{.newest = kNextLevel, .in_use = kNextLevel};
  const WithLevels levels(next);
  const auto level_of_new_inode = [&](const std::string& name) {
    const InodeNumber inode = file(kRootInode, name);
    REQUIRE(names->commit().ok());
    return level_of_packed(**kv->get(keys::inode(inode)));
  };
  CHECK(level_of_new_inode("before") <= kLevel);
  REQUIRE(apply(RaiseLevel{kNextLevel}).code == ErrorCode::Ok);
  REQUIRE(apply(RaiseLevel{kLevel}).code == ErrorCode::Ok);
  CHECK(level_of_new_inode("after") == kNextLevel);
  CHECK(names->lookup(kRootInode, "before").ok());
}

TEST_CASE("a store of a newer level is refused, and not taken for damaged", "[levels]") {
  sim::SimWorld world(1);
  Disk& disk = world.process("dataserver").env().disk;
  store::Superblock superblock;
  superblock.level = kNextLevel;
  REQUIRE(sim::run(world, store::write_superblock(disk, superblock)));
  CHECK(store::load_superblock(disk).code() == ErrorCode::Refused);
}

TEST_CASE_METHOD(NamespaceFixture, "a leader raises the level, and a member stops at one that it does not know",
                 "[levels]") {
  const auto begin_epoch = [&](Level level) {
    const Command command{.epoch = ++epoch, .body = BeginEpoch{.start = {1, epoch}, .level = level}};
    return names->apply(names->applied_index() + 1, command);
  };
  REQUIRE(begin_epoch(kLevel).ok());
  REQUIRE(begin_epoch(kFirstLevel).ok());
  REQUIRE(names->commit().ok());
  Counters counters = *unpack<Counters>(**kv->get(keys::counters()));
  CHECK(counters.level == kLevel);

  const Result<Outcome> stopped = begin_epoch(kNextLevel);
  REQUIRE(!stopped.ok());
  CHECK_THAT(stopped.error().message, Contains("install the newer version"));

  counters.level = kNextLevel;
  KvBatch batch;
  batch.put(keys::counters(), pack(counters));
  REQUIRE(kv->apply(batch).ok());
  const Result<void> loaded = Namespace(*kv).load();
  REQUIRE(!loaded.ok());
  CHECK_THAT(loaded.error().message, Contains("install the newer version"));
}

}  // namespace mendfs::metaserver
