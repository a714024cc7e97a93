#include "dataserver/service/adoption.h"

#include <catch2/catch.hpp>

#include "protocol/common/timing.h"

namespace mendfs::dataserver::adoption_test {
namespace {

using namespace std::chrono_literals;

const OwnLine kLine{.index = 1, .slot_count = 3};
const ClusterId kCluster{1, 2};
const Uuid kStart{7, 7};
const Time kNow = 1000s;

protocol::HeartbeatRequest heartbeat() {
  protocol::HeartbeatRequest request;
  request.cluster = kCluster;
  request.ring = 1;
  request.slot = 1;
  request.addresses = {"a:1", "b:2", "c:3"};
  request.metaserver = "m:1";
  request.epoch = 1;
  request.heard_start = kStart;
  return request;
}

store::Superblock adopted() {
  store::Superblock superblock;
  (void)apply_heartbeat(superblock, heartbeat(), kStart);
  return superblock;
}

Result<void> check(const store::Superblock& superblock, const protocol::HeartbeatRequest& request,
                   const std::optional<Reservation>& reservation = std::nullopt) {
  return check_heartbeat(superblock, kLine, reservation, request, kNow);
}

TEST_CASE("a blank store becomes what the first heartbeat says", "[adoption]") {
  store::Superblock superblock;
  REQUIRE(check(superblock, heartbeat()).ok());
  const HeartbeatEffects effects = apply_heartbeat(superblock, heartbeat(), kStart);
  CHECK(effects.save);
  CHECK(superblock.adopted);
  CHECK(superblock.cluster == kCluster);
  CHECK((superblock.ring == 1 && superblock.slot == 1 && superblock.slot_count == 3));
  CHECK(superblock.addresses == std::vector<std::string>{"a:1", "b:2", "c:3"});
}

TEST_CASE("lists and terms are taken from those who have heard of this start", "[adoption]") {
  store::Superblock superblock;
  protocol::HeartbeatRequest request = heartbeat();
  request.lists = first_lists(1, {0, 1, 2}, 2, 2);
  request.term_for = kStart;
  request.term_granted = 5;
  request.heard_start = {8, 8};
  CHECK(apply_heartbeat(superblock, request, kStart).lists_changed.empty());
  CHECK((superblock.ranges.empty() && superblock.term_granted == 0));
  request.heard_start = kStart;
  const HeartbeatEffects effects = apply_heartbeat(superblock, request, kStart);
  CHECK(effects.save);
  CHECK(effects.lists_changed == std::vector<Range>{Range{0}, Range{1}, Range{2}});
  CHECK((superblock.ranges.size() == 2 && superblock.term_granted == 5));
  CHECK_FALSE(apply_heartbeat(superblock, request, kStart).save);

  // Another server's range needs no sync.
  request.lists = {{Range{2}, 50, 2, 1, {{2, 0}}}};
  const HeartbeatEffects others = apply_heartbeat(superblock, request, kStart);
  CHECK(others.lists_changed == std::vector<Range>{Range{2}});
  CHECK_FALSE(others.save);
}

TEST_CASE("the same heartbeat again changes nothing", "[adoption]") {
  store::Superblock superblock = adopted();
  REQUIRE(check(superblock, heartbeat()).ok());
  const HeartbeatEffects effects = apply_heartbeat(superblock, heartbeat(), kStart);
  CHECK_FALSE(effects.save);
}

TEST_CASE("an adopted store refuses every other identity", "[adoption]") {
  const store::Superblock superblock = adopted();
  protocol::HeartbeatRequest other = heartbeat();
  SECTION("cluster") { other.cluster.low++; }
  SECTION("ring") { other.ring++; }
  SECTION("slot") { other.slot = 2; }
  SECTION("a newer level") { other.level = kLevel + 1; }
  const Result<void> checked = check(superblock, other);
  REQUIRE(checked.code() == ErrorCode::Refused);
  CHECK(checked.error().message.size() > 20);
}

TEST_CASE("a metaserver of an earlier release is refused, with what to do", "[adoption]") {
  const std::uint32_t level = GENERATE(16U, 17U, 18U);
  protocol::HeartbeatRequest old_heartbeat = heartbeat();
  old_heartbeat.level = level;
  const protocol::ReserveRequest old_reserve{.level = level, .cluster = kCluster};
  const store::Superblock blank;
  for (const Result<void>& checked : {check(adopted(), old_heartbeat), check(blank, old_heartbeat),
                                      check_reserve(blank, std::nullopt, old_reserve, kNow)}) {
    REQUIRE(checked.code() == ErrorCode::Refused);
    CHECK_THAT(checked.error().message, Catch::Contains("the metaserver runs an earlier version"));
    CHECK_THAT(checked.error().message, Catch::Contains("install the newer version of mendfs on all servers"));
  }
}

TEST_CASE("a filesystem may have more dataservers than the command line names", "[adoption]") {
  protocol::HeartbeatRequest grown = heartbeat();
  grown.addresses.push_back("d:4");
  CHECK(check(store::Superblock(), grown).ok());
  store::Superblock superblock = adopted();
  CHECK(check(superblock, grown).ok());
  CHECK(apply_heartbeat(superblock, grown, kStart).save);
  CHECK(superblock.slot_count == 4);
}

TEST_CASE("who joins takes any number", "[adoption]") {
  const OwnLine joining{.index = protocol::kAnySlot, .slot_count = 1};
  CHECK(check_heartbeat(store::Superblock(), joining, std::nullopt, heartbeat(), kNow).ok());
  CHECK(check_store(adopted(), joining, "./datastore").ok());
  protocol::HeartbeatRequest nonsense = heartbeat();
  nonsense.slot = 3;
  CHECK(check_heartbeat(store::Superblock(), joining, std::nullopt, nonsense, kNow).code() == ErrorCode::Refused);
  // And keeps it, also where another dataserver was.
  CHECK(check_heartbeat(adopted(), joining, std::nullopt, heartbeat(), kNow).ok());
  protocol::HeartbeatRequest other = heartbeat();
  other.slot = 2;
  CHECK(check_heartbeat(adopted(), joining, std::nullopt, other, kNow).code() == ErrorCode::Refused);
}

TEST_CASE("who takes the machine of one that has left is not told that it has left", "[adoption]") {
  protocol::HeartbeatRequest goodbye = heartbeat();
  goodbye.addresses[1] = "";
  CHECK(check(store::Superblock(), goodbye).code() == ErrorCode::Refused);
  CHECK(check(adopted(), goodbye).ok());
}

TEST_CASE("a blank store refuses what its command line does not say", "[adoption]") {
  protocol::HeartbeatRequest other = heartbeat();
  other.slot = 0;
  const Result<void> checked = check(store::Superblock(), other);
  REQUIRE(checked.code() == ErrorCode::Refused);
  CHECK(checked.error().message == "this dataserver was started as number 1, the metaserver takes it for number 0");
}

TEST_CASE("a blank store keeps itself for one metaserver until the time is up", "[adoption]") {
  const store::Superblock blank;
  const std::optional<Reservation> kept = Reservation{ClusterId{9, 9}, kNow + 1ns};
  const std::optional<Reservation> over = Reservation{ClusterId{9, 9}, kNow};
  protocol::ReserveRequest request;
  request.cluster = kCluster;
  CHECK(check_reserve(blank, std::nullopt, request, kNow).ok());
  CHECK(check_reserve(blank, over, request, kNow).ok());
  CHECK(check_reserve(blank, kept, request, kNow).code() == ErrorCode::Refused);
  CHECK(check(blank, heartbeat(), kept).code() == ErrorCode::Refused);
  CHECK(check(blank, heartbeat(), over).ok());
  request.cluster = {9, 9};
  CHECK(check_reserve(blank, kept, request, kNow).ok());
}

TEST_CASE("an adopted store is kept for its own cluster only", "[adoption]") {
  protocol::ReserveRequest request;
  request.cluster = kCluster;
  CHECK(check_reserve(adopted(), std::nullopt, request, kNow).ok());
  request.cluster.high++;
  CHECK(check_reserve(adopted(), std::nullopt, request, kNow).code() == ErrorCode::Refused);
  request.cluster = kCluster;
  request.level = kLevel + 1;
  CHECK(check_reserve(adopted(), std::nullopt, request, kNow).code() == ErrorCode::Refused);
}

TEST_CASE("a directory of another slot is refused at the start, with what to do", "[adoption]") {
  CHECK(check_store(store::Superblock(), kLine, "./datastore1").ok());
  CHECK(check_store(adopted(), kLine, "./datastore1").ok());
  const Result<void> other = check_store(adopted(), {.index = 2, .slot_count = 3}, "./datastore1");
  REQUIRE(other.code() == ErrorCode::Refused);
  CHECK(other.error().message ==
        "./datastore1 is of dataserver 1, not of 2: start it as that one, or choose another --dir");
  CHECK(check_store(adopted(), {.index = 1, .slot_count = 2}, "x").ok());
}

TEST_CASE("a term is granted, saved, confirmed, and then used", "[adoption]") {
  store::Superblock superblock = adopted();
  protocol::HeartbeatRequest request = heartbeat();
  request.term_for = kStart;
  request.term_granted = 5;
  HeartbeatEffects effects = apply_heartbeat(superblock, request, kStart);
  CHECK(effects.save);
  CHECK_FALSE(effects.term_to_confirm);
  CHECK((superblock.term_granted == 5 && superblock.term_confirmed == 0));

  request.term_confirmed = true;
  effects = apply_heartbeat(superblock, request, kStart);
  CHECK(effects.save);
  CHECK(effects.term_to_confirm == 5);
  CHECK(superblock.term_confirmed == 5);

  effects = apply_heartbeat(superblock, request, kStart);
  CHECK_FALSE(effects.save);
  CHECK(effects.term_to_confirm == 5);
}

TEST_CASE("a term of another start, or a lower one that comes late, is not taken", "[adoption]") {
  store::Superblock superblock = adopted();
  protocol::HeartbeatRequest request = heartbeat();
  request.term_for = {8, 8};
  request.term_granted = 5;
  request.term_confirmed = true;
  CHECK_FALSE(apply_heartbeat(superblock, request, kStart).term_to_confirm);
  CHECK(superblock.term_granted == 0);

  request.term_for = kStart;
  CHECK(apply_heartbeat(superblock, request, kStart).term_to_confirm == 5);
  request.term_granted = 4;
  CHECK_FALSE(apply_heartbeat(superblock, request, kStart).term_to_confirm);
  CHECK((superblock.term_granted == 5 && superblock.term_confirmed == 5));
}

TEST_CASE("fences are taken once, in order", "[adoption]") {
  store::Superblock superblock = adopted();
  protocol::HeartbeatRequest request = heartbeat();
  request.fences = {{1, {1, 1}}, {2, {2, 2}}};
  CHECK(apply_heartbeat(superblock, request, kStart).fenced == std::vector<SessionId>{{1, 1}, {2, 2}});
  CHECK(superblock.fence_number == 2);
  request.fences.push_back({3, {3, 3}});
  const HeartbeatEffects effects = apply_heartbeat(superblock, request, kStart);
  CHECK(effects.fenced == std::vector<SessionId>{{3, 3}});
  CHECK(effects.save);
  CHECK(superblock.fenced.size() == 3);
}

TEST_CASE("a fence with an old number is taken if its session is new, unless it may have been forgotten",
          "[adoption]") {
  store::Superblock superblock = adopted();
  protocol::HeartbeatRequest request = heartbeat();
  request.fences = {{5000, {1, 1}}};
  apply_heartbeat(superblock, request, kStart);
  request.fences = {{7, {2, 2}}, {4999, {3, 3}}};
  const HeartbeatEffects effects = apply_heartbeat(superblock, request, kStart);
  CHECK(effects.fenced == std::vector<SessionId>{{3, 3}});
  CHECK(effects.save);
  CHECK(superblock.fence_number == 5000);
  CHECK(apply_heartbeat(superblock, request, kStart).fenced.empty());
}

TEST_CASE("how far the metadata has come only rises, and no heartbeat waits for its save", "[adoption]") {
  store::Superblock superblock = adopted();
  protocol::HeartbeatRequest request = heartbeat();
  request.durable_index = 10;
  request.inode_high = 20;
  CHECK_FALSE(apply_heartbeat(superblock, request, kStart).save);
  request.durable_index = 9;
  request.inode_high = 19;
  CHECK_FALSE(apply_heartbeat(superblock, request, kStart).save);
  CHECK((superblock.metadata_index == 10 && superblock.inode_high == 20));
  request.epoch = 2;
  CHECK(apply_heartbeat(superblock, request, kStart).save);
}

TEST_CASE("a metaserver that has forgotten it is told who holds what", "[adoption]") {
  CHECK(pack(known_ring(store::Superblock())) == pack(protocol::KnownRingReply()));
  store::Superblock superblock = adopted();
  protocol::HeartbeatRequest request = heartbeat();
  request.lists = first_lists(1, {0, 1, 2}, 2, 2);
  request.durable_index = 10;
  request.confirmed_generation = {5, 5};
  request.confirmed_term = 8;
  // It must survive a power cut: an emptied store may be all that is left of this dataserver.
  CHECK(apply_heartbeat(superblock, request, kStart).save);
  CHECK_FALSE(apply_heartbeat(superblock, request, kStart).save);
  superblock.lost = {{Range{2}, 77}};
  const protocol::KnownRingReply known = known_ring(superblock);
  CHECK(known.lists == request.lists);
  CHECK(known.addresses == request.addresses);
  CHECK((known.slot == 1 && known.durable_index == 10));
  CHECK((known.lost.size() == 1 && known.lost.front().inode_high == 77));
  CHECK((known.confirmed_generation == Generation{5, 5} && known.confirmed_term == 8));

  // Metadata that was restored does not know it yet.
  request.confirmed_generation = {4, 4};
  request.confirmed_term = 7;
  CHECK_FALSE(apply_heartbeat(superblock, request, kStart).save);
  CHECK(known_ring(superblock).confirmed_term == 8);
}

TEST_CASE("leave to write runs from the last reply that the metaserver has heard", "[adoption]") {
  protocol::HeartbeatRequest request = heartbeat();
  request.heard_start = {};
  CHECK_FALSE(write_grant(request, kStart, kNow));  // the first call of a start
  request.heard_start = kStart;
  request.heard_clock = (kNow - 3s).count();
  CHECK(write_grant(request, kStart, kNow) == kNow - 3s + timing::kWriteGrant);
  request.heard_clock = (kNow + 1ns).count();
  CHECK_FALSE(write_grant(request, kStart, kNow));
  request.heard_clock = INT64_MIN;
  CHECK_FALSE(write_grant(request, kStart, kNow));
  request.heard_clock = kNow.count();
  request.heard_start = {1, 1};
  CHECK_FALSE(write_grant(request, kStart, kNow));
}

}  // namespace
}  // namespace mendfs::dataserver::adoption_test
