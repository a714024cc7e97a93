#include "metaserver/service/old_callers.h"

#include <catch2/catch.hpp>
#include <string>
#include <utility>
#include <vector>

#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/meta/session.h"
#include "tests/sim/world/world.h"

namespace mendfs::metaserver::old_callers_test {

using Sessions = std::vector<SessionId>;

constexpr SessionId kFirstCaller{1, 1};
constexpr SessionId kSecondCaller{2, 2};

rpc::Call packed_call(std::string method, std::string packed) {
  rpc::Call call{.method = std::move(method), .parameters = {}};
  call.parameters.emplace_back(rpc::Bytes{std::move(packed)});
  return call;
}

rpc::Call renewal_of(const SessionId& session, Level level = 18) {
  protocol::RenewRequest request;
  request.call.session = session;
  return packed_call(protocol::RenewRequest::kMethod, pack(request, level));
}

struct Listening {
  sim::SimWorld world;
  OldCallers callers{world.process("metaserver").loop()};
};

TEST_CASE_METHOD(Listening, "the session of a call is recognised at every earlier level", "[conversion]") {
  const Level level = GENERATE(Level{16}, Level{17}, Level{18});
  callers.hear(renewal_of(kFirstCaller, level));
  CHECK(callers.report().callers == Sessions(1, kFirstCaller));
}

TEST_CASE_METHOD(Listening, "a caller is forgotten one lease after its last call", "[conversion]") {
  callers.hear(renewal_of(kFirstCaller));
  callers.hear(renewal_of(kSecondCaller));
  world.run_for(timing::kSessionLease - timing::kSessionRenew);
  callers.hear(renewal_of(kSecondCaller));
  CHECK(callers.report().callers.size() == 2);
  world.run_for(timing::kSessionRenew);
  CHECK(callers.report().callers == Sessions(1, kSecondCaller));
  world.run_for(timing::kSessionLease);
  CHECK(callers.report().callers.empty());
}

TEST_CASE_METHOD(Listening, "only a whole request of a client with the cluster key counts", "[conversion]") {
  rpc::Call call = renewal_of(kFirstCaller);
  SECTION("without the key") { call.rights = Rights::Status; }
  SECTION("another kind of method") { call.method = "ring.status"; }
  SECTION("no parameter") { call.parameters.clear(); }
  SECTION("no packed parameter") { call.parameters.front() = rpc::Value(true); }
  SECTION("cut short") { call = packed_call(call.method, "short"); }
  callers.hear(call);
  CHECK(callers.report().callers.empty());
}

TEST_CASE_METHOD(Listening, "the leader learns the release and the callers of another member", "[conversion]") {
  rpc::MethodTable methods;
  callers.add_to(methods);
  callers.hear(renewal_of(kFirstCaller));
  using Request = protocol::MetaserverConversionRequest;
  rpc::Call call = packed_call(Request::kMethod, protocol::pack_control_request(Request()));
  const Result<rpc::Value> answer = rpc::parse_reply(sim::run(world, methods.answer(std::move(call))));
  REQUIRE(answer.ok());
  const auto reply = protocol::unpack_control_reply<Request>(answer->get<rpc::Bytes>()->bytes);
  REQUIRE(reply.ok());
  CHECK((reply->release == own_release()));
  CHECK(reply->callers == Sessions(1, kFirstCaller));
}

}  // namespace mendfs::metaserver::old_callers_test
