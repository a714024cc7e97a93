#include "dataserver/rebuild/rebuild_plan.h"

#include <catch2/catch.hpp>

namespace mendfs::rebuild {
namespace {

constexpr SourceReport kUnreached{false, false, false};
constexpr SourceReport kStreaming{false, true, false};
constexpr SourceReport kComplete{true, true, false};
constexpr SourceReport kBehind{true, false, false};
constexpr SourceReport kRebuilding{true, false, true};
constexpr SourceReport kRebuildingNow{false, false, true};
constexpr SourceReport kDamaged{true, true, false, true};
constexpr SourceReport kPrimary{true, true, false, false, true};
constexpr SourceReport kUnreachedPrimary{false, false, false, false, true};
constexpr SourceReport kReturned{.reached_end = true, .is_rebuilding = true, .has_hidden = true};

}  // namespace

TEST_CASE("when a range is complete", "[rebuild_plan]") {
  struct Case {
    Lack lack;
    std::vector<SourceReport> others;
    bool lost;
    Verdict expected;
  };
  const Lack behind{.is_behind = true};
  const Lack returned{.is_behind = true, .is_returned = true};
  const Lack all{};
  const std::vector<Case> cases = {
      // One that was complete throughout has whatever was acknowledged.
      {behind, {kComplete, kUnreached}, false, Verdict::Complete},
      {returned, {kComplete, kUnreached}, false, Verdict::Complete},
      {all, {kUnreached, kComplete}, false, Verdict::Complete},
      {all, {kComplete, kRebuilding}, false, Verdict::Complete},
      // The primary may wait for others to get a write that this one had before it lost power.
      {behind, {kComplete, kUnreachedPrimary}, false, Verdict::GoOn},
      {returned, {kComplete, kUnreachedPrimary}, false, Verdict::GoOn},
      {all, {kComplete, kUnreachedPrimary}, false, Verdict::GoOn},
      {behind, {kUnreached, kPrimary}, false, Verdict::Complete},
      // What it cannot read, others are asked for.
      {all, {kDamaged, kUnreached}, false, Verdict::GoOn},
      {returned, {kDamaged, kStreaming}, false, Verdict::GoOn},
      {all, {kDamaged, kComplete}, false, Verdict::Complete},
      {all, {kDamaged, kRebuilding}, false, Verdict::Complete},
      {behind, {kDamaged}, false, Verdict::Complete},
      // Behind: or everybody has been asked, whatever they are.
      {behind, {kUnreached}, false, Verdict::GoOn},
      {behind, {kStreaming}, false, Verdict::GoOn},
      {behind, {kBehind}, false, Verdict::Complete},
      {behind, {kRebuilding}, false, Verdict::Complete},
      {behind, {kBehind, kUnreached}, false, Verdict::GoOn},
      // Returned: others wrote without it, so they must know.
      {returned, {kStreaming}, false, Verdict::GoOn},
      {returned, {kBehind}, false, Verdict::GoOn},
      {returned, {kRebuilding}, false, Verdict::NoSource},
      {returned, {kRebuilding}, true, Verdict::Complete},
      {all, {kUnreached}, false, Verdict::GoOn},
      {all, {kStreaming}, false, Verdict::GoOn},
      {all, {kBehind}, false, Verdict::GoOn},
      {all, {kRebuilding}, false, Verdict::NoSource},
      {all, {kRebuilding, kUnreached}, false, Verdict::GoOn},
      {all, {kRebuilding, kBehind}, false, Verdict::GoOn},
      // Declared lost: what is left has been exchanged.
      {all, {kRebuilding}, true, Verdict::Complete},
      {all, {kReturned}, true, Verdict::NoSource},
      {all, {kRebuildingNow}, true, Verdict::NoSource},
      {all, {kUnreached}, true, Verdict::GoOn},
  };
  for (std::size_t i = 0; i < cases.size(); ++i) {
    INFO("case " << i);
    CHECK(judge(cases[i].lack, cases[i].others, cases[i].lost) == cases[i].expected);
  }
}

TEST_CASE("what a heartbeat says of completeness", "[rebuild_plan]") {
  store::Superblock superblock;
  superblock.adopted = true;
  superblock.slot = 1;
  superblock.slot_count = 3;
  superblock.term_granted = 5;
  superblock.ranges.resize(2);
  superblock.ranges[0].range = Range{1};
  superblock.ranges[1].range = Range{0};
  protocol::HeartbeatRequest request;
  request.confirmed_term = 5;
  CHECK_FALSE(news_of(superblock, request).any());

  SECTION("a new ring's store is complete once") {
    superblock.term_granted = request.confirmed_term = 0;
    request.complete_at_birth = true;
    CHECK(news_of(superblock, request).complete_at_birth);
    superblock.complete_at_birth = true;
    CHECK_FALSE(news_of(superblock, request).any());
  }
  SECTION("a store that took the place of a new ring's is not complete") {
    superblock.term_granted = request.confirmed_term = 0;
    superblock.generation = {1, 2};
    request.confirmed_generation = {3, 4};
    request.complete_at_birth = true;
    CHECK_FALSE(news_of(superblock, request).any());
  }
  SECTION("a copy from a rebuild is out of date, once") {
    request.confirmed_term = 6;
    superblock.term_confirmed = 5;
    CHECK(news_of(superblock, request).is_outdated);
    superblock.term_confirmed = 0;
    CHECK_FALSE(news_of(superblock, request).any());
  }
  SECTION("a store whose slot has been used in a higher term is complete for nothing") {
    request.confirmed_term = 6;
    CHECK_FALSE(news_of(superblock, request).any());
    superblock.ranges[0].complete = true;
    CHECK(news_of(superblock, request).is_outdated);
    request.complete_at_birth = true;
    CHECK_FALSE(news_of(superblock, request).complete_at_birth);
  }
  SECTION("lost ranges are noted once") {
    request.lost = {{Range{0}, 40}};
    REQUIRE(news_of(superblock, request).lost.size() == 1);
    superblock.lost.push_back({Range{0}, 40});
    CHECK_FALSE(news_of(superblock, request).any());
    request.lost = {{Range{0}, 41}};
    CHECK(news_of(superblock, request).lost.size() == 1);
  }
  SECTION("a blank store is told nothing") {
    superblock.adopted = false;
    request.complete_at_birth = true;
    CHECK_FALSE(news_of(superblock, request).any());
  }
}

}  // namespace mendfs::rebuild
