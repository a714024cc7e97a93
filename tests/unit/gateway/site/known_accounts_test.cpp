#include "gateway/site/known_accounts.h"

#include <catch2/catch.hpp>

#include "tests/sim/world/world.h"

namespace mendfs::gateway {
namespace {

struct AccountsBeforeMetaserver {
  AccountsBeforeMetaserver() { REQUIRE(sim::run(world, accounts.load()).ok()); }

  Task<Result<protocol::UserTable>> answer(std::string edition) {
    ++question_count;
    const bool was_away = is_away;
    protocol::UserTable table;
    table.edition = key;
    protocol::UserRecord user;
    user.access_key = key;
    user.home = "/students/ann";
    if (edition != key) table.users = std::vector{user};
    table.clock = clock;
    protocol::ShareRecord& share = table.shares.emplace_back();
    share.token_hash = protocol::hash_of_token("token");
    share.ends = share.ends_ran = Duration(std::chrono::minutes(1)).count();
    co_await sleep_for(loop, std::chrono::milliseconds(was_away ? 4000 : 10));
    if (was_away) co_return Error{ErrorCode::Unavailable, "no answer"};
    co_return table;
  }
  bool knows(const std::string& access_key) { return sim::run(world, accounts.find(access_key)).ok(); }

  sim::SimWorld world;
  Loop& loop = world.process("gateway").loop();
  std::string key = "old";
  protocol::ShareClock clock;
  bool is_away = false;
  int question_count = 0;
  KnownAccounts accounts{loop, [this](std::string edition) { return answer(std::move(edition)); }};
};

}  // namespace

TEST_CASE_METHOD(AccountsBeforeMetaserver, "A table of users is not used beyond its lease", "[gateway]") {
  CHECK(sim::run(world, accounts.find("old"))->home == Path{"students", "ann"});
  const Time first_asked = loop.now() - std::chrono::milliseconds(10);
  key = "new";
  world.run_for(first_asked + protocol::kUserTableLease - loop.now());
  CHECK(question_count == 1);
  CHECK_FALSE(knows("old"));
  CHECK(knows("new"));
}

TEST_CASE_METHOD(AccountsBeforeMetaserver, "A busy gateway never waits for its users", "[gateway]") {
  for (int i = 0; i < 100; ++i) {
    world.run_for(std::chrono::milliseconds(100));
    const Time begun = loop.now();
    REQUIRE(knows("old"));
    REQUIRE(loop.now() == begun);
  }
  CHECK(question_count <= 21);
}

TEST_CASE_METHOD(AccountsBeforeMetaserver, "Users stay while the metaserver is away, and no longer", "[gateway]") {
  is_away = true;
  world.run_for(std::chrono::seconds(5));
  const Time begun = loop.now();
  for (int i = 0; i < 3; ++i) CHECK(knows("old"));
  CHECK(loop.now() - begun == std::chrono::seconds(2));
  is_away = false;
  key = "new";
  world.run_for(std::chrono::seconds(5));
  CHECK_FALSE(knows("old"));
}

TEST_CASE_METHOD(AccountsBeforeMetaserver, "An idle gateway hears of a change before an outage", "[gateway]") {
  key = "new";
  world.run_for(std::chrono::seconds(6));
  is_away = true;
  world.run_for(std::chrono::seconds(2));
  CHECK_FALSE(knows("old"));
}

TEST_CASE_METHOD(AccountsBeforeMetaserver, "A link ends by either clock of the leader, and while that is away",
                 "[gateway]") {
  const auto state_after = [&](std::chrono::seconds time) {
    world.run_for(time);
    return sim::run(world, accounts.find_link("token")).value().state;
  };
  CHECK_FALSE(sim::run(world, accounts.find_link("other")).has_value());
  for (std::int64_t* time : {&clock.wall, &clock.ran}) {
    *time = Duration(std::chrono::hours(1)).count();
    CHECK(state_after(std::chrono::seconds(2)) == protocol::ShareState::Expired);
    *time = 0;
    CHECK(state_after(std::chrono::seconds(2)) == protocol::ShareState::Active);
  }
  is_away = true;
  CHECK(state_after(std::chrono::seconds(61)) == protocol::ShareState::Expired);
}

}  // namespace mendfs::gateway
