#include "dataserver/service/last_heartbeat.h"

#include <catch2/catch.hpp>

namespace mendfs::dataserver {
namespace {

constexpr Uuid kLeading{1, 1};
constexpr Uuid kThisProcess{2, 2};

protocol::HeartbeatRequest whole_heartbeat(Range to_forget) {
  protocol::HeartbeatRequest request;
  request.start = kLeading;
  request.forget = {to_forget};
  return request;
}

protocol::HeartbeatReply reply_at(std::int64_t clock) {
  protocol::HeartbeatReply reply;
  reply.start_id = kThisProcess;
  reply.clock = clock;
  return reply;
}

protocol::ShortHeartbeatRequest short_after(std::int64_t clock) {
  return {.start = kLeading, .durable_index = 7, .inode_high = 8, .heard_start = kThisProcess, .heard_clock = clock};
}

}  // namespace

TEST_CASE("a short heartbeat stands for the last whole one, with its own clock", "[heartbeats]") {
  LastHeartbeat last;
  CHECK(last.expand(short_after(0)) == nullptr);
  last.keep(whole_heartbeat(Range{3}), reply_at(10));
  REQUIRE(last.expand(short_after(10)) != nullptr);
  last.answered(reply_at(20));
  const protocol::HeartbeatRequest* whole = last.expand(short_after(20));
  REQUIRE(whole != nullptr);
  CHECK(whole->forget == std::vector<Range>{Range{3}});
  CHECK(whole->heard_clock == 20);
  CHECK(whole->durable_index == 7);
  CHECK(whole->inode_high == 8);
}

TEST_CASE("a short heartbeat counts only for who has heard the last reply of this process", "[heartbeats]") {
  LastHeartbeat last;
  last.keep(whole_heartbeat(Range{3}), reply_at(10));
  protocol::ShortHeartbeatRequest request = short_after(10);
  SECTION("another metaserver") { request.start = {9, 9}; }
  SECTION("the process before this one") { request.heard_start = {9, 9}; }
  SECTION("a reply was lost") { last.answered(reply_at(20)); }
  SECTION("a whole one has failed since") { last.clear(); }
  SECTION("an older whole one came late") {
    last.clear();
    last.keep(whole_heartbeat(Range{4}), reply_at(GENERATE(10, 11)));
  }
  CHECK(last.expand(request) == nullptr);
}

}  // namespace mendfs::dataserver
