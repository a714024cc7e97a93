#include "gateway/dav/locks.h"

#include <catch2/catch.hpp>

#include "gateway/dav/if_field.h"
#include "tests/sim/world/world.h"

namespace mendfs::gateway::dav {
namespace {

struct LocksOnTime {
  Lock lock_on(const std::string& root, bool is_deep, bool is_exclusive, const std::string& account = "ann") {
    return {root, false, is_deep, is_exclusive, account + root, account, "", loop.now() + std::chrono::seconds(10)};
  }
  bool forbids(const std::string& path, Locks::Reach reach, const Tokens& shown = {}) {
    return locks.in_the_way(path, reach, shown) != nullptr;
  }

  sim::SimWorld world;
  Loop& loop = world.process("gateway").loop();
  Locks locks{loop};
};

Task<void> note_end_of_changes(Locks* locks, std::string path, bool* has_ended) {
  co_await locks->until_changed(std::move(path));
  *has_ended = true;
}

}  // namespace

TEST_CASE_METHOD(LocksOnTime, "A lock keeps all others from its path until it ends", "[gateway]") {
  using enum Locks::Reach;
  REQUIRE(locks.add(lock_on("/a/b/", true, true)).ok());
  CHECK(forbids("/a/b/c/", Itself));
  CHECK(forbids("/a/", WithAllBelow));
  CHECK_FALSE(forbids("/a/", Itself));
  CHECK_FALSE(forbids("/a/bc/", WithAllBelow));
  CHECK_FALSE(forbids("/", WithAllBelow, {"ann", {"ann/a/b/"}}));
  CHECK(forbids("/", WithAllBelow, {"bob", {"ann/a/b/"}}));
  CHECK(locks.rival_of(lock_on("/a/", true, false)) != nullptr);
  CHECK(locks.rival_of(lock_on("/a/", false, true)) == nullptr);
  world.run_for(std::chrono::seconds(10));
  CHECK_FALSE(forbids("/a/b/", Itself));
  CHECK_FALSE(forbids("/", WithAllBelow));
}

TEST_CASE_METHOD(LocksOnTime, "Of shared locks one is enough, and a user has only so many", "[gateway]") {
  REQUIRE(locks.add(lock_on("/a/", false, false, "bob")).ok());
  CHECK(locks.rival_of(lock_on("/a/", false, false)) == nullptr);
  for (std::size_t i = 0; i < Locks::kCountOfAccountMax; ++i) REQUIRE(locks.add(lock_on("/a/", false, false)).ok());
  CHECK_FALSE(forbids("/a/", Locks::Reach::Itself, {"bob", {"bob/a/"}}));
  CHECK(locks.add(lock_on("/b/", false, false)).code() == ErrorCode::NoSpace);
  CHECK(locks.add(lock_on("/b/", false, false, "bob")).ok());
  world.run_for(std::chrono::seconds(10));
  CHECK(locks.add(lock_on("/b/", false, false)).ok());
}

TEST_CASE_METHOD(LocksOnTime, "A new lock waits for the changes that began before it", "[gateway]") {
  std::optional<Locks::Change> before(std::in_place, locks, "/a/b/");
  const Locks::Change elsewhere(locks, "/c/");
  bool has_ended = false;
  Scope scope;
  scope.spawn(note_end_of_changes(&locks, "/a/", &has_ended));
  const Locks::Change later(locks, "/a/");
  world.run_for(std::chrono::seconds(1));
  CHECK_FALSE(has_ended);
  before.reset();
  CHECK(world.run_until([&] { return has_ended; }));
}

TEST_CASE("The field If is read as lists of tests", "[gateway]") {
  CHECK(*parse_if(R"( <http://h/a> (<urn:a>["x]"]) (not <DAV:no-lock>)</b>([W/"y"]))") ==
        std::vector<IfList>{{"http://h/a", {{false, false, "urn:a"}, {false, true, "\"x]\""}}},
                            {"http://h/a", {{true, false, "DAV:no-lock"}}},
                            {"/b", {{false, true, "W/\"y\""}}}});
  for (const char* field : {"", "()", "(<a>", "<a>", "(<>)", "(a)", "([\"a])", "(<a>) b", "(Not)"})
    CHECK(parse_if(field).code() == ErrorCode::Malformed);
}

}  // namespace mendfs::gateway::dav
