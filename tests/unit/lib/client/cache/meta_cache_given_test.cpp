// What the front end keeps of attributes, and when it is told to forget them.
#include <catch2/catch.hpp>

#include "protocol/common/timing.h"
#include "tests/unit/lib/client/cache/meta_cache_fixture.h"

namespace mendfs::client {
namespace {

bool is_given(CacheFixture& f, const protocol::Attributes& attributes) { return f.cache.give(attributes) > 0s; }

}  // namespace

TEST_CASE("a front end is told to forget what it keeps, and nothing else", "[meta_cache]") {
  CacheFixture f;
  f.cache.learn(attributes_of(kFile, 1), 110);
  f.cache.changed_elsewhere(changes(110, kFile));
  CHECK(f.attributes_forgotten.empty());  // it was given none
  f.cache.learn(attributes_of(9, 1), 111);
  REQUIRE(is_given(f, attributes_of(9, 1)));
  f.cache.changed_elsewhere(changes(111, 9));
  CHECK(f.attributes_forgotten.empty());  // it was given these, or newer ones
  f.cache.changed_elsewhere(changes(112, 9));
  CHECK(f.attributes_forgotten == std::multiset<InodeNumber>{9});
  f.cache.changed_elsewhere(changes(113, 9));
  CHECK(f.attributes_forgotten == std::multiset<InodeNumber>{9});
}

TEST_CASE("a file that others have changed is kept some time after it was first asked for again", "[meta_cache]") {
  CacheFixture f;
  protocol::Attributes attributes = attributes_of(kFile, 1);
  f.cache.learn(attributes, 110);
  REQUIRE(is_given(f, attributes));
  attributes.change = 2;
  SECTION("told by the feed") {
    f.cache.changed_elsewhere(changes(111, kFile));
    f.cache.learn(attributes, 111);
  }
  SECTION("told by an answer") {
    f.cache.learn(attributes, 111);
    f.cache.changed_elsewhere(changes(111, kFile));
  }
  CHECK(f.attributes_forgotten == std::multiset<InodeNumber>{kFile});
  f.now += 1h;
  CHECK_FALSE(is_given(f, attributes));
  f.now += timing::kKeepAfterChange / 2;
  CHECK_FALSE(is_given(f, attributes));
  // Changed again: there is nothing to tell a front end that may just take in the answer.
  attributes.change = 3;
  f.cache.learn(attributes, 112);
  f.cache.changed_elsewhere(changes(112, kFile));
  CHECK(f.attributes_forgotten.size() == 1);
  f.now += timing::kKeepAfterChange / 2;
  CHECK_FALSE(is_given(f, attributes));
  f.now += timing::kKeepAfterChange;
  CHECK(is_given(f, attributes));
}

TEST_CASE("a front end keeps nothing for longer than the cache is trusted", "[meta_cache]") {
  CacheFixture f;
  const protocol::Attributes attributes = attributes_of(kFile, 1);
  f.cache.begin(100, f.now + 5s);
  f.cache.learn(attributes, 110);
  CHECK(f.cache.give(attributes) == 5s - timing::kKernelTrustLess);
  f.now += 5s;
  CHECK(f.cache.give(attributes) == 0s);
  CHECK_FALSE(f.cache.attributes(kFile));
  f.cache.learn(attributes, 111);
  CHECK_FALSE(f.cache.attributes(kFile));
  f.cache.begin(120, f.now + 5s);
  f.cache.learn(attributes, 119);
  CHECK_FALSE(f.cache.attributes(kFile));
  f.cache.learn(attributes, 120);
  CHECK(f.cache.attributes(kFile));
}

TEST_CASE("a front end keeps names of directories that no other mount has cached", "[meta_cache]") {
  CacheFixture f;
  f.list_whole(110);
  const auto is_kept = [&] { return f.cache.give_name(kDirectory, "a", 21) > 0s; };
  CHECK_FALSE(is_kept());
  f.cache.learn_alone(kDirectory, true, 110);
  CHECK(is_kept());
  protocol::ChangesRequest::Answer heard = changes(111, kDirectory);
  heard.names = {{kDirectory, "a", 0}};
  CHECK(f.cache.changed_elsewhere(heard) == std::vector<InodeNumber>{kDirectory});
  CHECK(f.names_forgotten == std::set<std::string>{"a"});
  f.cache.learn_name(kDirectory, "a", 21, 111);
  CHECK_FALSE(is_kept());
  // An answer from before the change.
  f.cache.learn_alone(kDirectory, true, 110);
  CHECK_FALSE(is_kept());
}

TEST_CASE("a name that this mount moved takes the time for which it is kept along", "[meta_cache]") {
  CacheFixture f;
  f.list_whole(110);
  f.cache.learn_alone(kDirectory, true, 110);
  REQUIRE(f.cache.give_name(kDirectory, "a", 21) > 0s);
  protocol::Touched moved;
  moved.names = {{kDirectory, "a", 0}, {kDirectory, "z", 21}};
  f.cache.changed_here(moved, 111);
  protocol::ChangesRequest::Answer heard = changes(112, kDirectory);
  heard.names = {{kDirectory, "z", 0}};
  (void)f.cache.changed_elsewhere(heard);
  CHECK(f.names_forgotten == std::set<std::string>{"z"});
}

TEST_CASE("a rename leaves the front end nothing to forget, unless the name was taken from it", "[meta_cache]") {
  CacheFixture f;
  f.list_whole(110);
  f.cache.learn_alone(kDirectory, true, 110);
  const bool was_kept = GENERATE(false, true);
  const bool is_changed_elsewhere = GENERATE(false, true);
  if (was_kept) REQUIRE(f.cache.give_name(kDirectory, "a", 21) > 0s);
  f.cache.begin(100, kTrustedUntil + 1s);
  REQUIRE(f.cache.give_name(kDirectory, "b", 22) > 0s);
  if (is_changed_elsewhere) {
    protocol::ChangesRequest::Answer heard = changes(111, kDirectory);
    heard.names = {{kDirectory, "a", 0}};
    (void)f.cache.changed_elsewhere(heard);
    f.cache.learn_name(kDirectory, "a", 21, 111);
  }
  f.cache.learn_alone(kDirectory, false, 111);
  REQUIRE(f.cache.give_name(kDirectory, "a", 21) == 0s);
  protocol::Touched moved;
  moved.names = {{kDirectory, "a", 0}, {kDirectory, "z", 21}};
  f.cache.changed_here(moved, 112);
  CHECK(f.names_forgotten.contains("z") == (was_kept && is_changed_elsewhere));
}

TEST_CASE("a front end that moves a name may have something else under it", "[meta_cache]") {
  CacheFixture f;
  f.list_whole(110);
  CHECK(f.cache.kept_name(kDirectory, "a") == InodeNumber{0});
  f.cache.learn_alone(kDirectory, true, 110);
  REQUIRE(f.cache.give_name(kDirectory, "a", 21) > 0s);
  CHECK(f.cache.kept_name(kDirectory, "a") == InodeNumber{21});
  SECTION("it was told to forget the name") {
    protocol::ChangesRequest::Answer heard = changes(111, kDirectory);
    heard.names = {{kDirectory, "a", 0}};
    (void)f.cache.changed_elsewhere(heard);
    CHECK_FALSE(f.cache.kept_name(kDirectory, "a"));
    f.cache.learn_name(kDirectory, "a", 23, 111);
    CHECK_FALSE(f.cache.kept_name(kDirectory, "a"));
  }
  SECTION("it does not keep the directory's names any more") { f.cache.learn_alone(kDirectory, false, 110); }
  // It asks again.
  CHECK(f.cache.give_name(kDirectory, "a", 23) == 0s);
  CHECK(f.cache.kept_name(kDirectory, "a") == InodeNumber{0});
}

TEST_CASE("names that nobody looks for are dropped when others go on changing their directory", "[meta_cache]") {
  CacheFixture f;
  f.list_whole(110);
  protocol::ChangesRequest::Answer heard = changes(111, kDirectory);
  heard.names = {{kDirectory, "new", 0}};
  CHECK(f.cache.changed_elsewhere(heard).size() == 1);
  CHECK(f.cache.find(kDirectory, "a") == InodeNumber{21});
  heard.newest = 112;
  CHECK(f.cache.changed_elsewhere(heard).size() == 1);
  heard.newest = 113;
  CHECK(f.cache.changed_elsewhere(heard).empty());
  CHECK_FALSE(f.cache.find(kDirectory, "a"));
}

TEST_CASE("a front end knows how long its own writes have made a file", "[meta_cache]") {
  CacheFixture f;
  protocol::Attributes attributes = attributes_of(kFile, 1);
  f.cache.learn(attributes, 110);
  REQUIRE(is_given(f, attributes));
  f.cache.extend_given(kFile, 3000);
  protocol::Touched settled;
  settled.inodes = {attributes_of(kFile, 2)};
  settled.inodes[0].size = 3000;
  SECTION("alone") {
    f.cache.changed_here(settled, 111);
    f.cache.learn(settled.inodes[0], 111);
    CHECK(f.attributes_forgotten.empty());
  }
  SECTION("others have made it longer yet") {
    settled.inodes[0].size = 5000;
    f.cache.changed_here(settled, 112);
    // Before the feed tells of it.
    f.cache.learn(settled.inodes[0], 112);
    CHECK(f.attributes_forgotten == std::multiset<InodeNumber>{kFile});
  }
  SECTION("others have changed something else") {
    f.cache.changed_here(settled, 112);
    f.cache.changed_elsewhere(changes(111, kFile));
    CHECK(f.attributes_forgotten == std::multiset<InodeNumber>{kFile});
  }
}

TEST_CASE("a caller that knows of a change has the front end forget once", "[meta_cache]") {
  CacheFixture f;
  f.cache.learn(attributes_of(kFile, 1), 110);
  f.cache.forget_given(kFile);
  CHECK(f.attributes_forgotten.empty());
  REQUIRE(is_given(f, attributes_of(kFile, 1)));
  f.cache.forget_given(kFile);
  f.cache.forget_given(kFile);
  CHECK(f.attributes_forgotten == std::multiset<InodeNumber>{kFile});
}

}  // namespace mendfs::client
