#include <catch2/catch.hpp>

#include "tests/unit/metaserver/raft/one_member.h"

namespace mendfs::raft {
namespace {

constexpr MemberId kNew{4, 0};

std::vector<MemberId> voters_of(const Raft& raft) {
  std::vector<MemberId> ids;
  for (const MemberStatus& member : raft.status().members)
    if (member.member.votes) ids.push_back(member.member.id);
  return ids;
}

}  // namespace

TEST_CASE("a new member votes once it has caught up", "[raft]") {
  OneMember member;
  member.lead();
  REQUIRE(member.raft.add_member(kNew, "m4:1111").ok());
  CHECK(member.raft.status().members.back().silent_for == Duration(0));
  CHECK(member.raft.remove_member(kThird).code() == ErrorCode::Busy);
  member.settle();
  member.answer(kOther, 2);
  CHECK(voters_of(member.raft).size() == 3);
  member.answer(kNew, 2);
  CHECK(voters_of(member.raft).size() == 4);
  // Of four, three are a majority.
  CHECK(member.raft.status().commit == 2);
  member.answer(kOther, 3);
  CHECK(member.raft.status().commit == 2);
  member.answer(kNew, 3);
  CHECK(member.raft.status().commit == 3);
}

TEST_CASE("a new directory takes the place of the one that had its address", "[raft]") {
  OneMember member;
  member.lead();
  REQUIRE(member.raft.add_member(kNew, "m3:1111").ok());
  member.settle();
  CHECK(voters_of(member.raft) == std::vector<MemberId>{kSelf, kOther});
  member.answer(kOther, 2);
  member.answer(kNew, 2);
  CHECK(voters_of(member.raft) == std::vector<MemberId>{kSelf, kOther, kNew});
}

TEST_CASE("changes of the members that would do harm are refused", "[raft]") {
  OneMember member;
  CHECK(member.raft.add_member(kNew, "m4:1111").code() == ErrorCode::Unavailable);
  member.lead();
  CHECK(member.raft.add_member(kOther, "m4:1111").code() == ErrorCode::Exists);
  CHECK(member.raft.add_member(kNew, "m1:1111").code() == ErrorCode::Refused);
  CHECK(member.raft.remove_member(kSelf).code() == ErrorCode::Refused);
  CHECK(member.raft.remove_member(kNew).code() == ErrorCode::NotFound);
  // kThird has never answered: without kOther, nobody would be left.
  CHECK(member.raft.remove_member(kOther).code() == ErrorCode::Refused);
  CHECK(member.raft.remove_member(kThird).ok());
  member.settle();
  CHECK(voters_of(member.raft) == std::vector<MemberId>{kSelf, kOther});
}

TEST_CASE("who asks why there is no leader gets a sentence", "[raft]") {
  OneMember member;
  member.pass(seconds(2));
  CHECK(member.raft.status().why_no_leader ==
        "1 of 3 metaservers can be reached, and 2 are needed; no answer from m2:1111, m3:1111");
  member.hear(kOther, 1, VoteReply{.is_trial = true});
  CHECK(member.raft.status().why_no_leader == "an election is under way; no answer from m3:1111");
  member.raft.receive({.group = {}, .from = kNew, .to = kSelf, .body = OtherDirectory{kThird}});
  CHECK(member.raft.status().why_no_leader ==
        "an election is under way; no answer from m3:1111 (which has another directory than before)");
}

}  // namespace mendfs::raft
