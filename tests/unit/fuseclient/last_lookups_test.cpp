#include "fuseclient/requests/last_lookups.h"

#include <catch2/catch.hpp>
#include <cstdint>
#include <vector>

namespace mendfs::fuse {
namespace {

constexpr pid_t kThread = 100;
const LastLookups::Found kSource{1, "job", 7, true, false};
const LastLookups::Found kTarget{2, "job", 7, true, false};

}  // namespace

TEST_CASE("one inode is found twice only by one thread, in a row, under two names", "[fuse]") {
  LastLookups lookups;
  CHECK_FALSE(lookups.is_found_twice(kThread, kSource));
  CHECK_FALSE(lookups.is_found_twice(kThread, kSource));
  CHECK_FALSE(lookups.is_found_twice(kThread + 1, kTarget));
  SECTION("in a row") { CHECK(lookups.is_found_twice(kThread, kTarget)); }
  SECTION("while many other threads come and go") {
    for (pid_t other = 1000; other < 5096; ++other) (void)lookups.is_found_twice(other, kSource);
    CHECK(lookups.is_found_twice(kThread, kTarget));
  }
  SECTION("not after another one") {
    CHECK_FALSE(lookups.is_found_twice(kThread, {1, "other", 8, true, false}));
    CHECK_FALSE(lookups.is_found_twice(kThread, kTarget));
  }
  SECTION("not after a change of its own") {
    lookups.forget(kThread);
    CHECK_FALSE(lookups.is_found_twice(kThread, kTarget));
  }
}

TEST_CASE("the second attempt of a rename is refused only if it loses, too", "[fuse]") {
  LastLookups lookups;
  LastLookups::Found source = kSource;
  LastLookups::Found target = kTarget;
  source.has_one_name = target.has_one_name = GENERATE(false, true);
  target.was_kept_under_other_name = true;
  CHECK(lookups.is_found_twice(kThread, target));
  lookups.record_refusal(kThread);
  CHECK_FALSE(lookups.is_found_twice(kThread, target));
  CHECK(lookups.is_found_twice(kThread, source) == source.has_one_name);
}

TEST_CASE("a rename is refused only once if both of its files had other names a moment ago", "[fuse]") {
  LastLookups lookups;
  const LastLookups::Found source{1, "x", 7, true, true};
  const LastLookups::Found target{1, "y", 8, true, true};
  CHECK(lookups.is_found_twice(kThread, source));
  lookups.record_refusal(kThread);
  CHECK_FALSE(lookups.is_found_twice(kThread, source));
  CHECK_FALSE(lookups.is_found_twice(kThread, target));
}

TEST_CASE("a rename is refused only once, however many parts of its path were renamed", "[fuse]") {
  LastLookups lookups;
  const LastLookups::Found outer{1, "outer", 2, true, true};
  const LastLookups::Found inner{2, "inner", 3, true, true};
  const LastLookups::Found file{3, "job", 7, true, true};
  CHECK(lookups.is_found_twice(kThread, outer));
  lookups.record_refusal(kThread);
  for (const LastLookups::Found& part : {outer, inner, file}) CHECK_FALSE(lookups.is_found_twice(kThread, part));
  lookups.forget(kThread);
  CHECK(lookups.is_found_twice(kThread, file));
}

TEST_CASE("later workers know of the second attempt of a rename", "[fuse]") {
  std::vector<std::uint64_t> memory(100);
  const auto as_next_worker = [&](const auto& work) {
    client::Ledger ledger(memory);
    LastLookups lookups;
    REQUIRE(lookups.attach(ledger).ok());
    work(lookups);
  };
  as_next_worker([](LastLookups& lookups) { lookups.record_refusal(kThread); });
  const bool is_renamed = GENERATE(false, true);
  as_next_worker([&](LastLookups& lookups) {
    CHECK(lookups.is_second_attempt(kThread));
    CHECK_FALSE(lookups.is_second_attempt(kThread + 1));
    if (is_renamed) return lookups.forget(kThread);
    for (pid_t other = 1000; other < 10'000; ++other) (void)lookups.is_found_twice(other, kSource);
  });
  as_next_worker([](LastLookups& lookups) { CHECK_FALSE(lookups.is_second_attempt(kThread)); });
}

}  // namespace mendfs::fuse
