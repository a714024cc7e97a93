#include <algorithm>
#include <catch2/catch.hpp>

#include "tests/unit/metaserver/raft/one_member.h"

namespace mendfs::raft {

TEST_CASE("an entry is committed when a majority has it on its devices, the leader's among them", "[raft]") {
  OneMember member;
  member.lead();
  member.applied.clear();
  REQUIRE(*member.raft.propose({"a", "b"}) == 2);
  member.take();  // the leader's disk is slow
  member.raft.receive({.group = kGroup,
                       .from = kOther,
                       .to = kSelf,
                       .term = 2,
                       .body = AppendReply{.is_match = true, .index = 3, .stamp = 1}});
  member.take();
  CHECK(member.applied.empty());
  SECTION("and then its disk is done") {
    member.settle();
    CHECK(member.applied == std::vector<Entry>{command(2, "a"), command(2, "b")});
  }
  SECTION("or the others are two") {
    member.raft.receive({.group = kGroup,
                         .from = kThird,
                         .to = kSelf,
                         .term = 2,
                         .body = AppendReply{.is_match = true, .index = 2, .stamp = 1}});
    member.take();
    CHECK(member.applied == std::vector<Entry>{command(2, "a")});
  }
}

TEST_CASE("a group of one leads at once, and commits an entry only when it is stored", "[raft]") {
  OneMember member({kSelf});
  member.settle();
  REQUIRE(member.standing.leads);
  member.stores.clear();
  member.applied.clear();
  REQUIRE(member.raft.propose({"a"}).ok());
  member.take();
  CHECK(member.applied.empty());
  member.settle();
  CHECK(member.stores.size() == 1);
  CHECK(member.applied == std::vector<Entry>{command(2, "a")});

  SECTION("a member that joins gets nothing before the leader has stored the new configuration") {
    REQUIRE(member.raft.add_member(kOther, "m2:1111").ok());
    member.sent.clear();
    member.take();
    CHECK(member.take_sent<AppendRequest>().back().entries.empty());
    member.hear(kOther, 2, AppendReply{.index = 2});  // it has nothing
    member.hear(kOther, 2, AppendReply{.is_match = true});
    REQUIRE(member.entries_wanted.size() == 1);  // who is alone keeps none in memory
    CHECK(member.entries_wanted[0].first == 1);
    CHECK(member.entries_wanted[0].last == 2);
    member.sent.clear();
    member.raft.entries_read(kOther, 1, {{.term = 2, .kind = EntryKind::Start}, command(2, "a")});
    member.settle();
    const std::vector<AppendRequest> requests = member.take_sent<AppendRequest>();
    REQUIRE(requests.size() == 2);
    CHECK(requests[0].entries.size() == 2);
    CHECK(requests[1].previous == EntryId{2, 2});
  }
}

TEST_CASE("an entry of an earlier term is committed only together with one of the leader's own", "[raft]") {
  OneMember member({kSelf, kOther, kThird}, {command(1, "a")});
  member.pass(seconds(1));
  member.hear(kOther, 2, VoteReply{.is_trial = true, .is_granted = true});
  member.hear(kOther, 2, VoteReply{.is_granted = true});
  member.answer(kOther, 1);
  member.answer(kThird, 1);
  CHECK(member.applied.empty());
  member.answer(kOther, 2);
  CHECK(member.applied.size() == 2);
}

TEST_CASE("a follower replaces only what contradicts the leader", "[raft]") {
  const std::vector<Entry> entries = {command(1, "a"), command(1, "b"), command(1, "c")};
  OneMember member({kSelf, kOther, kThird}, entries);
  member.hear(kOther, 2, AppendRequest{.previous = {1, 1}, .stamp = 1, .entries = {command(1, "b")}});
  CHECK(member.raft.status().last == 3);  // a late message, shorter than what is there
  CHECK(member.take_sent<AppendReply>().back().index == 2);
  member.hear(kOther, 2, AppendRequest{.previous = {1, 1}, .stamp = 2, .entries = {command(2, "d")}});
  CHECK(member.raft.status().last == 2);
  CHECK(member.stores.back().first == 2);
  member.hear(kOther, 2, AppendRequest{.previous = {2, 2}, .commit = 9, .stamp = 3});
  CHECK(member.applied == std::vector<Entry>{command(1, "a"), command(2, "d")});
}

TEST_CASE("a member that has lost entries gets them again", "[raft]") {
  OneMember member;
  member.lead();
  REQUIRE(member.raft.propose({"a", "b"}).ok());
  member.settle();
  member.answer(kOther, 3);
  member.pass(milliseconds(60));
  std::int64_t stamp = 0;
  for (const AppendRequest& request : member.take_sent<AppendRequest>()) stamp = std::max(stamp, request.stamp);
  member.hear(kOther, 2, AppendReply{.index = 3, .candidate = {2, 1}, .stamp = stamp});
  member.answer(kOther, 1);
  const std::vector<AppendRequest> requests = member.take_sent<AppendRequest>();
  CHECK(std::count_if(requests.begin(), requests.end(), [](const AppendRequest& request) {
          return request.previous == EntryId{2, 1} && request.entries.size() == 2;
        }) == 1);
}

TEST_CASE("a follower acknowledges what is on its device, and at once that it lives", "[raft]") {
  OneMember member;
  const auto append = [&](AppendRequest request) {
    member.raft.receive({.group = kGroup, .from = kOther, .to = kSelf, .term = 1, .body = std::move(request)});
    member.take();
  };
  append({.stamp = 1, .entries = {command(1, "a")}});
  CHECK(member.sent.empty());
  append({.previous = {1, 1}, .stamp = 2});
  const std::vector<AppendReply> replies = member.take_sent<AppendReply>();
  REQUIRE(replies.size() == 1);
  CHECK(replies[0].is_match);
  CHECK(replies[0].index == 0);
  CHECK(replies[0].stamp == 2);
  member.settle();
  CHECK(member.take_sent<AppendReply>().at(0).index == 1);
}

TEST_CASE("reads need a majority that has heard the leader of late", "[raft]") {
  OneMember member;
  member.lead();
  REQUIRE(member.raft.read(1).ok());
  member.settle();
  CHECK(member.reads == std::vector<std::uint64_t>{1});

  SECTION("else it is asked first") {
    member.pass(milliseconds(320));
    member.sent.clear();
    REQUIRE(member.raft.read(2).ok());
    REQUIRE(member.raft.read(3).ok());
    member.settle();
    CHECK(member.reads.size() == 1);
    CHECK(member.sent.size() == 2);
    member.answer(kThird, 0);
    CHECK(member.reads == std::vector<std::uint64_t>{1, 2, 3});
  }
  SECTION("and always once another was asked to lead") {
    REQUIRE(member.raft.transfer_to(kOther).ok());
    member.settle();
    for (int i = 0; i < 5; ++i) {
      member.pass(milliseconds(100));
      member.answer(kThird, 0);
    }
    REQUIRE(member.raft.read(2).ok());
    member.settle();
    CHECK(member.reads.size() == 1);
    member.answer(kThird, 0);
    CHECK(member.reads.size() == 2);
  }
}

TEST_CASE("a read waits for the state, which gets much at once in pieces", "[raft]") {
  OneMember member;
  member.lead();
  const std::string large(300u << 10, 'x');
  REQUIRE(member.raft.propose({large, large, large}).ok());
  member.settle();
  member.applied.clear();
  member.raft.receive({.group = kGroup,
                       .from = kOther,
                       .to = kSelf,
                       .term = 2,
                       .body = AppendReply{.is_match = true, .index = 4, .stamp = 1}});
  member.take();
  REQUIRE(member.raft.read(1).ok());
  member.take();
  CHECK(member.applied.size() == 2);
  CHECK(member.reads.empty());
  member.take();
  CHECK(member.applied.size() == 3);
  CHECK(member.reads == std::vector<std::uint64_t>{1});
}

}  // namespace mendfs::raft
