#include <catch2/catch.hpp>

#include "metaserver/sessions/leases.h"
#include "metaserver/sessions/left_open.h"
#include "metaserver/sessions/orphan_poll.h"

namespace mendfs::metaserver {
namespace {

using namespace std::chrono_literals;

constexpr SessionId kA{1, 1};
constexpr SessionId kB{2, 2};

}  // namespace

TEST_CASE("a lease lasts ten seconds from the last renewal", "[leases]") {
  Leases leases;
  leases.open(kA, Time{0s});
  leases.open(kB, Time{0s});
  CHECK(leases.renew(kA, Time{6s}));
  CHECK(leases.lapsed(Time{10s} - 1ns).empty());
  CHECK(leases.lapsed(Time{10s}) == std::vector<SessionId>{kB});
  CHECK(leases.lapsed(Time{16s}).size() == 2);
  CHECK(leases.left(kA, Time{6s}) == 10s);
  leases.end(kB);
  CHECK_FALSE(leases.renew(kB, Time{11s}));
  CHECK_FALSE(leases.is_open(kB));
  CHECK(leases.all() == std::vector<SessionId>{kA});
}

TEST_CASE("a file may go when every session has let go of it", "[orphans]") {
  OrphanPoll poll;
  CHECK(poll.all_let_go({}, 7));
  CHECK_FALSE(poll.all_let_go({kA}, 7));
  CHECK(poll.ask(kA, {7, 8}) == std::vector<InodeNumber>{7, 8});
  CHECK(poll.ask(kB, {7, 8}) == std::vector<InodeNumber>{7, 8});
  poll.answer(kA, {7});
  CHECK(poll.all_let_go({kA}, 7));
  CHECK_FALSE(poll.all_let_go({kA, kB}, 7));
  CHECK(poll.ask(kA, {7, 8}) == std::vector<InodeNumber>{8});
  poll.answer(kB, {7, 8});
  CHECK(poll.all_let_go({kA, kB}, 7));
  CHECK_FALSE(poll.all_let_go({kA, kB}, 8));
  poll.end_session(kB);
  CHECK_FALSE(poll.has_let_go(kB, 7));
  poll.forget_inode(7);
  CHECK_FALSE(poll.has_let_go(kA, 7));
}

TEST_CASE("a session may have open what it was asked about and has not let go of", "[orphans]") {
  OrphanPoll poll;
  CHECK_FALSE(poll.may_have_open(kA, 7));
  (void)poll.ask(kA, {7, 8});
  poll.answer(kA, {8});
  CHECK(poll.may_have_open(kA, 7));
  CHECK_FALSE(poll.may_have_open(kA, 8));
  CHECK_FALSE(poll.may_have_open(kB, 7));
}

TEST_CASE("files are kept for lapsed sessions until they end", "[orphans]") {
  LeftOpen left;
  left.keep(kA, {.since = 100, .fence = 1, .known = {9}, .others = {7, 8}});
  left.keep(kB, {.since = 20, .fence = 2, .known = {8}, .others = {}});
  CHECK((left.has(7) && left.has(9)));
  CHECK_FALSE(left.has(10));
  CHECK(left.sessions_where([](const LeftOpen::Files& files) { return files.fence == 1; }) == std::vector{kA});
  CHECK(left.next_to_measure(2) == std::vector<InodeNumber>{7, 8});
  CHECK(left.next_to_measure(2) == std::vector<InodeNumber>{9});
  CHECK(left.next_to_measure(2) == std::vector<InodeNumber>{7, 8});
  CHECK(left.end(kA) == std::vector<InodeNumber>{7, 8, 9});
  CHECK(left.end(kA).empty());
  CHECK_FALSE(left.has(7));
  CHECK(left.has(8));
  left.set_size(7, 30);
  CHECK_FALSE(left.has(7));
}

TEST_CASE("files are kept for lapsed sessions only in space that nobody needs", "[orphans]") {
  LeftOpen left;
  left.keep(kA, {.since = 100, .fence = 1, .known = {6, 7}, .others = {}});
  left.keep(kB, {.since = 20, .fence = 2, .known = {7, 8}, .others = {4, 5, 6}});
  for (const InodeNumber inode : std::vector<InodeNumber>{4, 6, 7, 8}) left.set_size(inode, inode == 4 ? 40 : 10);
  const auto kept = [&] {
    std::vector<InodeNumber> inodes{4, 5, 6, 7, 8};
    std::erase_if(inodes, [&](InodeNumber inode) { return !left.has(inode); });
    return inodes;
  };
  CHECK_FALSE(left.fit_into(70));  // a file counts once
  CHECK(left.fit_into(69));
  CHECK(kept() == std::vector<InodeNumber>{5, 6, 7, 8});
  CHECK(left.fit_into(29));
  CHECK(kept() == std::vector<InodeNumber>{5, 7, 8});  // who has been away longest loses first
  CHECK(left.fit_into(0));
  CHECK(kept() == std::vector<InodeNumber>{5});  // its size is not known yet
}

TEST_CASE("only what was asked can be answered", "[orphans]") {
  OrphanPoll poll;
  poll.answer(kA, {7});
  CHECK_FALSE(poll.has_let_go(kA, 7));
  (void)poll.ask(kA, {8});
  poll.answer(kA, {7});
  CHECK_FALSE(poll.has_let_go(kA, 7));
}

}  // namespace mendfs::metaserver
