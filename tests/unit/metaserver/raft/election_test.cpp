#include <catch2/catch.hpp>

#include "tests/unit/metaserver/raft/one_member.h"

namespace mendfs::raft {

TEST_CASE("a member that hears no leader tries whether it could win before it makes a term", "[raft]") {
  OneMember member;
  member.pass(milliseconds(390));
  CHECK(member.sent.empty());
  member.pass(milliseconds(320));
  const std::vector<VoteRequest> trials = member.take_sent<VoteRequest>();
  REQUIRE(trials.size() == 2);
  CHECK(trials[0].is_trial);
  CHECK(member.raft.status().term == 1);

  member.hear(kOther, 2, VoteReply{.is_trial = true, .is_granted = true});
  const std::vector<VoteRequest> requests = member.take_sent<VoteRequest>();
  REQUIRE(requests.size() == 2);
  CHECK_FALSE(requests[0].is_trial);
  CHECK(member.raft.status().term == 2);

  member.hear(kThird, 2, VoteReply{.is_granted = true});
  CHECK(member.raft.status().role == Role::Leader);
  CHECK_FALSE(member.standing.leads);  // until its first entry is committed
  member.answer(kThird, 1);
  CHECK(member.standing.leads);
}

TEST_CASE("a member votes once in a term, and says so when its vote is stored", "[raft]") {
  OneMember member;
  member.pass(milliseconds(400));
  member.raft.receive({.group = kGroup, .from = kOther, .to = kSelf, .term = 2, .body = VoteRequest{}});
  member.take();
  CHECK(member.sent.empty());
  REQUIRE(member.stores.back().state);
  CHECK(member.stores.back().state->vote == kOther);
  member.settle();
  CHECK(member.take_sent<VoteReply>().at(0).is_granted);
  member.hear(kThird, 2, VoteRequest{});
  CHECK_FALSE(member.take_sent<VoteReply>().at(0).is_granted);
  member.hear(kOther, 2, VoteRequest{});  // the answer was lost
  CHECK(member.take_sent<VoteReply>().at(0).is_granted);
}

TEST_CASE("a member votes for no log that is less up to date than its own", "[raft]") {
  struct Case {
    EntryId last;
    bool is_granted;
  };
  const Case cases[] = {{{2, 1}, false}, {{1, 9}, false}, {{2, 2}, true}, {{2, 3}, true}, {{3, 1}, true}};
  for (const Case& one : cases) {
    OneMember member({kSelf, kOther, kThird}, {command(1, "a"), command(2, "b")});
    member.pass(milliseconds(400));
    member.hear(kOther, 5, VoteRequest{.last = one.last});
    CHECK(member.take_sent<VoteReply>().at(0).is_granted == one.is_granted);
  }
}

TEST_CASE("nobody ends the term of a leader that others hear", "[raft]") {
  OneMember member;
  member.hear(kOther, 1, AppendRequest{.stamp = 1});
  member.sent.clear();
  member.pass(milliseconds(300));
  member.hear(kThird, 2, VoteRequest{.is_trial = true});
  CHECK_FALSE(member.take_sent<VoteReply>().at(0).is_granted);
  member.hear(kThird, 2, VoteRequest{});
  CHECK(member.sent.empty());
  CHECK(member.standing == Standing{.term = 1, .leader = kOther});

  SECTION("unless that leader wants it") {
    member.hear(kThird, 2, VoteRequest{.is_asked_to_lead = true});
    CHECK(member.take_sent<VoteReply>().at(0).is_granted);
  }
  SECTION("but when it is silent, they may") {
    member.pass(milliseconds(100));
    member.sent.clear();
    member.hear(kThird, 2, VoteRequest{.is_trial = true});
    CHECK(member.take_sent<VoteReply>().at(0).is_granted);
  }
}

TEST_CASE("a member whose log has lost its end neither leads nor helps to lose what it acknowledged", "[raft]") {
  OneMember member({kSelf, kOther, kThird}, {command(1, "a")}, {.group = kGroup, .term = 1, .acknowledged = {1, 3}});
  member.pass(seconds(2));
  CHECK(member.sent.empty());
  CHECK(member.raft.status().why_no_leader.find("do not") == std::string::npos);
  member.hear(kOther, 2, VoteRequest{.last = {1, 2}});
  CHECK_FALSE(member.take_sent<VoteReply>().at(0).is_granted);
  member.hear(kThird, 3, VoteRequest{.last = {1, 3}});
  CHECK(member.take_sent<VoteReply>().at(0).is_granted);
  // With all that the leader has, it is a member like others again.
  member.hear(kThird, 3, AppendRequest{.previous = {1, 1}, .stamp = 1, .entries = {command(1, "b"), command(3, "c")}});
  member.sent.clear();
  member.pass(seconds(2));
  CHECK(member.take_sent<VoteRequest>().size() == 2);
}

TEST_CASE("what a later leader has taken back from a member, no other leader has to have", "[raft]") {
  OneMember member({kSelf, kOther, kThird}, {command(1, "a"), command(3, "b"), command(3, "c")},
                   {.group = kGroup, .term = 3, .acknowledged = {3, 3}});
  member.hear(kOther, 5, AppendRequest{.previous = {1, 1}, .stamp = 1, .entries = {command(2, "d")}});
  member.pass(milliseconds(400));
  member.sent.clear();
  member.hear(kThird, 6, VoteRequest{.last = {2, 2}});
  CHECK(member.take_sent<VoteReply>().at(0).is_granted);
}

TEST_CASE("a leader that hears no majority steps down, also after it stood still", "[raft]") {
  OneMember member;
  member.lead();
  REQUIRE(member.standing.leads);
  SECTION("one answers, and that is enough") {
    for (int i = 0; i < 20; ++i) {
      member.pass(milliseconds(100));
      member.answer(kThird, 0);
    }
    CHECK(member.standing.leads);
  }
  SECTION("nobody answers") {
    member.pass(milliseconds(401));
    CHECK_FALSE(member.standing.leads);
    CHECK(member.standing.leader.is_zero());
    CHECK(member.raft.read(1).code() == ErrorCode::Unavailable);
    CHECK(member.raft.propose({"a"}).code() == ErrorCode::Unavailable);
  }
}

TEST_CASE("a blank or foreign directory takes no part until a group calls it by its id", "[raft]") {
  OneMember member({}, {}, {});
  member.pass(seconds(10));
  CHECK(member.sent.empty());
  CHECK(member.raft.status().why_no_leader == "this directory is blank: a metaserver of the group has to add it");
  // Whoever was here before had another id.
  member.raft.receive({.group = kGroup, .from = kOther, .to = kThird, .term = 9, .body = VoteRequest{}});
  member.settle();
  CHECK(member.take_sent<OtherDirectory>().at(0).wanted == kThird);
  CHECK(member.raft.status().term == 0);
  member.hear(kOther, 3, AppendRequest{.stamp = 1});
  CHECK(member.standing.leader == kOther);
  // It belongs to that group for ever.
  member.raft.receive({.group = {8, 8}, .from = kThird, .to = kSelf, .term = 9, .body = AppendRequest{}});
  member.settle();
  CHECK(member.standing == Standing{.term = 3, .leader = kOther});
}

TEST_CASE("a leader hands over to a member that has everything", "[raft]") {
  OneMember member;
  member.lead();
  REQUIRE(member.raft.propose({"a"}).ok());
  member.settle();
  REQUIRE(member.raft.transfer_to(kOther).ok());
  member.settle();
  CHECK(member.take_sent<TakeOver>().empty());
  CHECK(member.raft.propose({"b"}).code() == ErrorCode::Unavailable);
  member.hear(kOther, 2, AppendReply{.is_match = true, .index = 2, .stamp = 1});
  CHECK(member.take_sent<TakeOver>().size() == 1);
  SECTION("which does not come forward") {
    for (int i = 0; i < 5; ++i) {
      member.pass(milliseconds(100));
      member.answer(kThird, 0);
    }
    CHECK(member.raft.propose({"b"}).ok());
  }
  SECTION("which is elected") {
    member.hear(kOther, 3, VoteRequest{.is_asked_to_lead = true, .last = {2, 2}});
    CHECK(member.take_sent<VoteReply>().at(0).is_granted);
    CHECK_FALSE(member.standing.leads);
  }
}

TEST_CASE("a member that is asked to lead does not wait for a silence", "[raft]") {
  OneMember member;
  member.hear(kOther, 1, AppendRequest{.stamp = 1});
  member.hear(kOther, 1, TakeOver{});
  const std::vector<VoteRequest> requests = member.take_sent<VoteRequest>();
  REQUIRE(requests.size() == 2);
  CHECK(requests[0].is_asked_to_lead);
}

TEST_CASE("who has just answered a leader gives no vote, however it has learnt of the next term", "[raft]") {
  OneMember member;
  member.pass(seconds(1));
  member.hear(kOther, 1, AppendRequest{});
  member.hear(kThird, 2, VoteReply{.is_trial = true});  // a late refusal
  member.hear(kThird, 2, VoteRequest{});
  CHECK_FALSE(member.take_sent<VoteReply>().at(0).is_granted);
  member.pass(Options().silence);
  member.hear(kThird, 2, VoteRequest{});
  CHECK(member.take_sent<VoteReply>().at(0).is_granted);
}

}  // namespace mendfs::raft
