#include "dataserver/service/obedience.h"

#include <catch2/catch.hpp>

#include "protocol/common/timing.h"

namespace mendfs::dataserver {
namespace {

using namespace std::chrono_literals;
using protocol::Leader;
using protocol::LeadReply;

constexpr Time kNow{1000s};
constexpr Uuid kFirst{1, 1};
constexpr Uuid kSecond{2, 2};

struct Follower {
  store::Superblock superblock;
  LeaderCalls calls{.started = kNow - 1h, .heard = kNow - 100ms};

  Follower() {
    superblock.adopted = true;
    superblock.leader = {5, kFirst, "m:1111", "here"};
    superblock.metadata_index = 70;
  }
  LeadReply ask(const Uuid& start, const Uuid& previous, const std::string& place) {
    return answer_lead(superblock, {.caller = {6, start, "m:1111", place}, .previous = previous}, calls, kNow);
  }
};

}  // namespace

TEST_CASE("a group that is given up is never obeyed again, whatever its epoch", "[control]") {
  constexpr Uuid kOld{7, 7};
  Follower follower;
  CHECK(refuse_group(follower.superblock, kOld, follower.calls, kNow).code() == ErrorCode::Busy);
  CHECK(check_leader(follower.superblock, kFirst).ok());
  REQUIRE(refuse_group(follower.superblock, kOld, follower.calls, kNow + 5s).ok());
  CHECK(check_leader(follower.superblock, kFirst).code() == ErrorCode::Stale);
  protocol::LeadRequest request{
      .caller = {999, kSecond, "m:1111", "here", kOld}, .previous = kFirst, .is_elected = true};
  const LeadReply reply = answer_lead(follower.superblock, request, follower.calls, kNow);
  CHECK_FALSE(reply.is_obeyed);
  CHECK(reply.refused_groups == std::vector<Uuid>{kOld});
  request.caller = {6, kSecond, "n:1111", "there", {8, 8}};
  CHECK(answer_lead(follower.superblock, request, follower.calls, kNow).is_obeyed);
  CHECK(check_leader(follower.superblock, kSecond).ok());

  CHECK(refuse_group(follower.superblock, kOld, follower.calls, kNow + 5s).code() == ErrorCode::Exists);
  CHECK(check_leader(follower.superblock, kSecond).ok());
}

TEST_CASE("a leader with a lower epoch hears of the highest one, however often it starts", "[control]") {
  Follower follower;
  protocol::LeadRequest request{.caller = {2, kSecond, "m:1111", "here"}, .previous = kFirst};
  CHECK(answer_lead(follower.superblock, request, follower.calls, kNow).term >> kEpochShift == 5);
  request.caller = {3, {3, 3}, "m:1111", "here"};
  request.previous = kSecond;
  const LeadReply reply = answer_lead(follower.superblock, request, follower.calls, kNow);
  CHECK(reply.is_obeyed);
  CHECK(reply.term >> kEpochShift == 5);
}

TEST_CASE("the next start in the same place is obeyed at once, if it knows the one before", "[control]") {
  Follower follower;
  const LeadReply question = follower.ask(kSecond, {}, "here");
  CHECK_FALSE(question.is_obeyed);
  CHECK_FALSE(question.is_calling);
  CHECK(question.leader.start == kFirst);
  CHECK(question.durable_index == 70);
  CHECK(follower.superblock.leader.start == kFirst);

  CHECK(follower.ask(kSecond, kFirst, "here").is_obeyed);
  CHECK(follower.superblock.leader.start == kSecond);
  CHECK(follower.ask(kSecond, {}, "here").is_obeyed);
  CHECK_FALSE(follower.ask(kFirst, {}, "here").is_obeyed);
  CHECK(check_leader(follower.superblock, kFirst).code() == ErrorCode::Stale);
  CHECK(check_leader(follower.superblock, kSecond).ok());
}

TEST_CASE("a start in another place waits until the leader has been silent", "[control]") {
  Follower follower;
  CHECK(follower.ask(kSecond, kFirst, "there").is_calling);
  CHECK(follower.superblock.leader.start == kFirst);
  follower.calls.heard = kNow - timing::kLeaderSilent;
  CHECK(follower.ask(kSecond, kFirst, "there").is_obeyed);
}

TEST_CASE("one that was elected is obeyed at once, if it knows the leader before", "[control]") {
  Follower follower;
  const protocol::LeadRequest request{.caller = {6, kSecond, "m1:1111", "there"}, .is_elected = true};
  CHECK_FALSE(answer_lead(follower.superblock, request, follower.calls, kNow).is_obeyed);
  protocol::LeadRequest knowing = request;
  knowing.previous = kFirst;
  CHECK(answer_lead(follower.superblock, knowing, follower.calls, kNow).is_obeyed);
  CHECK(check_leader(follower.superblock, kFirst).code() == ErrorCode::Stale);
}

TEST_CASE("a dataserver that has just started waits for its leader's next call", "[control]") {
  Follower follower;
  follower.calls = {.started = kNow - 1s, .heard = {}};
  CHECK(follower.ask(kSecond, kFirst, "there").is_calling);
}

TEST_CASE("who obeys nobody obeys the first that asks, and a blank one remembers nobody", "[control]") {
  Follower follower;
  follower.superblock.leader = {};
  CHECK(follower.ask(kSecond, {}, "there").is_obeyed);
  CHECK(follower.superblock.leader.start == kSecond);
  follower.superblock = {};
  CHECK(follower.ask(kSecond, {}, "there").is_obeyed);
  CHECK(follower.superblock.leader.start.is_zero());
}

}  // namespace mendfs::dataserver
