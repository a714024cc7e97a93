#include "client/cache/listings.h"

#include <catch2/catch.hpp>

#include "tests/unit/lib/client/cache/meta_cache_fixture.h"

namespace mendfs::client {
namespace {

/// The names "first" to "last", whose numbers are their inodes and cookies too.
protocol::ReadDirectoryReply numbered_page(std::uint64_t first, std::uint64_t last, bool is_end) {
  protocol::ReadDirectoryReply page;
  for (std::uint64_t number = first; number <= last; ++number)
    page.entries.push_back(dentry(std::to_string(number), number, number));
  for (protocol::Dentry& entry : page.entries) entry.attributes.link_count = 1;
  page.parent = kRootInode;
  page.end = is_end;
  return page;
}

std::string listed_text(const std::optional<protocol::ReadDirectoryReply>& page) {
  if (!page) return "unknown";
  std::string text;
  for (const protocol::Dentry& entry : page->entries) text += entry.name + " ";
  return text + (page->end ? "end" : "more");
}

}  // namespace

TEST_CASE("a listing is known from its start, as far as its pages have followed each other", "[listings]") {
  Listings listings(1u << 20);
  listings.add(kDirectory, 12, numbered_page(13, 14, true));
  CHECK(listed_text(listings.page(kDirectory, 12, 9)) == "unknown");
  listings.add(kDirectory, 0, numbered_page(10, 12, false));
  listings.add(kDirectory, 0, numbered_page(10, 11, false));
  listings.add(kDirectory, 13, numbered_page(14, 14, true));
  CHECK(listed_text(listings.page(kDirectory, 0, 9)) == "10 11 12 more");
  CHECK(listed_text(listings.page(kDirectory, 12, 9)) == "unknown");
  listings.add(kDirectory, 12, numbered_page(13, 14, true));
  CHECK(listed_text(listings.page(kDirectory, 10, 3)) == "11 12 13 more");
  CHECK(listed_text(listings.page(kDirectory, 13, 0)) == "14 end");
  CHECK(listed_text(listings.page(kDirectory, 99, 3)) == "end");
  CHECK(listings.page(kDirectory, 0, 1)->parent == kRootInode);
  CHECK(listings.page(kDirectory, 0, 1)->entries.front().attributes.mode == S_IFREG);
}

TEST_CASE("names with one cookie are listed together", "[listings]") {
  Listings listings(1u << 20);
  protocol::ReadDirectoryReply page = numbered_page(10, 12, true);
  page.entries[1].cookie = 10;
  listings.add(kDirectory, 0, page);
  CHECK(listed_text(listings.page(kDirectory, 0, 1)) == "10 11 more");
}

TEST_CASE("listings make room for a new one, and of one that is too large the beginning stays", "[listings]") {
  Listings listings(10'000);
  listings.add(kFile, 0, numbered_page(10, 50, true));
  listings.add(kDirectory, 0, numbered_page(10, 19, false));
  CHECK(listings.count(kFile) == 41);
  for (std::uint64_t first = 20; first < 1000; first += 10)
    listings.add(kDirectory, first - 1, numbered_page(first, first + 9, first == 990));
  CHECK(listings.count(kFile) == 0);
  CHECK(listings.count(kDirectory) > 100);
  CHECK(listings.count(kDirectory) < 200);
  CHECK(listed_text(listings.page(kDirectory, 500, 1)) == "unknown");
}

TEST_CASE("a listing is answered from the cache until something in it may have changed", "[listings]") {
  CacheFixture f;
  const auto listed = [&f] { return listed_text(f.cache.find_page(kDirectory, 0, 9, ListForm::Names)); };
  f.cache.learn_page(kDirectory, 0, numbered_page(21, 22, true), 110);
  REQUIRE(listed() == "21 22 end");
  protocol::Touched touched;
  SECTION("another mount has changed the directory") { f.cache.changed_elsewhere(changes(111, kDirectory)); }
  SECTION("or a file in it") { f.cache.changed_elsewhere(changes(111, 21)); }
  SECTION("the feed is lost") { f.cache.reset(); }
  SECTION("or silent") { f.now = kTrustedUntil; }
  SECTION("a name turns out to exist") { f.cache.learn_that_it_exists(kDirectory, "c"); }
  SECTION("this mount has moved the directory") {
    touched.names = {{kRootInode, "moved", kDirectory}};
    f.cache.changed_here(touched, 111);
  }
  SECTION("or has made a name, and an older page comes late") {
    touched.inodes = {attributes_of(kDirectory, 2)};
    touched.names = {{kDirectory, "c", kFile}};
    f.cache.changed_here(touched, 111);
    f.cache.learn_page(kDirectory, 0, numbered_page(21, 22, true), 110);
  }
  CHECK(listed() == "unknown");
}

TEST_CASE("a directory that is larger than the cache does not outgrow it, and its names are listed again",
          "[listings]") {
  CacheFixture f(MetaCache::Limits{.entries = 100});
  for (std::uint64_t first = 10; first < 1000; first += 10)
    f.cache.learn_page(kDirectory, first == 10 ? 0 : first - 1, numbered_page(first, first + 9, first == 990), 110);
  CHECK(f.cache.size() <= 100);
  CHECK(f.cache.attributes(990));
  CHECK_FALSE(f.cache.find(kDirectory, "500"));
  CHECK(listed_text(f.cache.find_page(kDirectory, 0, 2, ListForm::Names)) == "10 11 more");
  CHECK(listed_text(f.cache.find_page(kDirectory, 997, 9, ListForm::Names)) == "998 999 end");
  CHECK(listed_text(f.cache.find_page(kDirectory, 0, 2, ListForm::NamesWithAttributes)) == "unknown");
}

}  // namespace mendfs::client
