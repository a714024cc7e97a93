#include "metaserver/raft/member_store.h"

#include <catch2/catch.hpp>

#include "tests/unit/metaserver/log/log_fixture.h"
#include "tests/unit/metaserver/raft/one_member.h"

namespace mendfs::raft {
namespace {

/// A metaserver's directory on a simulated disk.
class Directory {
 public:
  explicit Directory(std::string place = "here") { open(std::move(place)); }

  void open(std::string place) {
    REQUIRE(log_.open(4096).ok());
    const MemberStore::World world{.disk = log_.disk(), .random = log_.process().random(), .log = log_.log()};
    Result<std::unique_ptr<MemberStore>> store = run(MemberStore::open(world, std::move(place)));
    REQUIRE(store.ok());
    store_ = std::move(*store);
  }
  void cut_power(std::string place = "here") {
    store_.reset();
    log_.cut_power();
    open(std::move(place));
  }
  template <class T>
  T run(Task<T> task) {
    return sim::run(log_.world(), std::move(task));
  }
  Result<void> perform(std::vector<Store> stores) { return run(store_->perform(stores)); }
  Raft::Restored restore(Index applied) {
    Result<Raft::Restored> restored = run(store_->restore(applied));
    REQUIRE(restored.ok());
    return std::move(*restored);
  }
  MemberStore& store() { return *store_; }
  metaserver::LogFixture& log() { return log_; }

 private:
  metaserver::LogFixture log_;
  std::unique_ptr<MemberStore> store_;
};

std::vector<Entry> all_of(const Raft::Restored& restored) {
  return restored.log.read(restored.log.first_in_memory(), restored.log.last().index, SIZE_MAX);
}

}  // namespace

TEST_CASE("a member finds what it stored, after a power cut too", "[store]") {
  Directory directory;
  CHECK(directory.store().is_blank());
  const MemberId id = directory.store().id();
  const HardState state{.group = kGroup, .term = 3, .vote = kOther, .acknowledged = {2, 1}};
  const std::vector<Entry> entries = {command(2, "a"), command(3, "b"), command(3, "c")};
  REQUIRE(directory.perform({{.number = 1, .state = state, .first = 1, .entries = entries}}).ok());
  REQUIRE(directory.perform({{.number = 2, .first = 2, .entries = {command(4, "d")}}}).ok());
  directory.cut_power();
  CHECK(directory.store().id() == id);
  const Raft::Restored restored = directory.restore(0);
  CHECK(restored.state == state);
  CHECK(all_of(restored) == std::vector<Entry>{command(2, "a"), command(4, "d")});
  CHECK(*directory.store().read(2, 9) == std::vector<Entry>{command(4, "d")});
}

TEST_CASE("the log of a metaserver that knew no group goes on as that of a group of one", "[store]") {
  Directory directory;
  const std::string old = std::string("\1") + "an old command";
  REQUIRE(directory.log().append({old, old}).ok());
  REQUIRE(directory.log().sync().ok());
  REQUIRE_FALSE(directory.store().is_blank());
  REQUIRE(directory.run(directory.store().found_alone("m1:1111")).ok());
  const auto is_alone = [&] {
    const Raft::Restored restored = directory.restore(1);
    CHECK(all_of(restored) == std::vector<Entry>{command(0, old)});
    return restored.log.configuration().has_voter(directory.store().id());
  };
  CHECK(is_alone());
  directory.cut_power("on another machine");  // a backup can be started anywhere
  CHECK(is_alone());
}

TEST_CASE("a copy of a member's directory is another member", "[store]") {
  Directory directory;
  const MemberId id = directory.store().id();
  const Entry members_entry{.term = 1, .kind = EntryKind::Members, .bytes = pack(members({id, kOther}).members)};
  REQUIRE(directory.perform({{.state = HardState{.group = kGroup, .term = 1}, .first = 1, .entries = {members_entry}}})
              .ok());
  directory.cut_power();
  (void)directory.restore(0);
  CHECK(directory.store().id() == id);
  directory.cut_power("elsewhere");
  const Raft::Restored copy = directory.restore(0);
  CHECK(directory.store().id() != id);
  CHECK(copy.log.configuration().find(directory.store().id()) == nullptr);
}

TEST_CASE("a directory is the old member in its old place, until a leader admits it in another", "[store]") {
  Directory directory;
  const MemberId id = directory.store().id();
  const Entry members_entry{.term = 1, .kind = EntryKind::Members, .bytes = pack(members({id, kOther}).members)};
  HardState state{.group = kGroup, .term = 1, .vote = kOther};
  REQUIRE(directory.perform({{.state = state, .first = 1, .entries = {members_entry}}}).ok());
  const auto id_in = [&](const std::string& place) {
    directory.cut_power(place);
    CHECK(directory.restore(0).state.vote == kOther);
    return directory.store().id();
  };
  CHECK(id_in("elsewhere") != id);
  state.acknowledged = {1, 1};
  REQUIRE(directory.perform({{.state = state}}).ok());
  CHECK(id_in("here") == id);

  const MemberId admitted = id_in("elsewhere");
  REQUIRE(directory.perform({{.first = 2, .entries = {command(1, "a")}}}).ok());
  CHECK(id_in("elsewhere") == admitted);
  CHECK(id_in("here") != id);
}

TEST_CASE("a log goes on after a snapshot, and after it was trimmed", "[store]") {
  Directory directory;
  const SnapshotMark mark{.last = {2, 40}, .configuration = members({kSelf, kOther})};
  REQUIRE(directory.perform({{.first = 1, .entries = {command(1, "a"), command(1, "b")}}}).ok());
  REQUIRE(directory.perform({{.install = mark}, {.first = 41, .entries = {command(2, "c"), command(2, "d")}}}).ok());
  directory.cut_power();
  CHECK(directory.store().base() == 40);
  CHECK(all_of(directory.restore(40)) == std::vector<Entry>{command(2, "c"), command(2, "d")});
  CHECK(directory.run(directory.store().restore(39)).code() == ErrorCode::Corruption);
  CHECK(directory.run(directory.store().restore(43)).code() == ErrorCode::Corruption);

  REQUIRE(directory.run(directory.store().trim({.last = {2, 41}, .configuration = mark.configuration})).ok());
  directory.cut_power();
  const Raft::Restored trimmed = directory.restore(41);
  CHECK(trimmed.log.base() == EntryId{2, 41});
  CHECK(all_of(trimmed) == std::vector<Entry>{command(2, "d")});
}

}  // namespace mendfs::raft
