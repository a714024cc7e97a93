#include "gateway/site/clock_watch.h"

#include <catch2/catch.hpp>
#include <map>

#include "tests/sim/world/world.h"

namespace mendfs::gateway {
namespace {

Task<Result<WallTime>> answer_of(Address server) {
  if (server.host == "denies") co_return Error{ErrorCode::Refused, "DENY"};
  if (server.host == "brakes") co_return Error{ErrorCode::Busy, "RATE"};
  if (server.host == "away") co_return Error{ErrorCode::Unavailable, "no answer"};
  co_return WallTime{-7'000'000};
}

}  // namespace

TEST_CASE("A time server is asked less often, or no more, when it says so", "[gateway]") {
  sim::SimWorld world;
  sim::SimProcess& process = world.process("gateway");
  std::map<std::string, std::vector<std::int64_t>> minutes;
  ClockOptions options;
  options.time_servers = {{"denies", 123}, {"brakes", 123}, {"away", 123}, {"answers", 123}};
  options.ask_server = [&](const Address& server) {
    minutes[server.host].push_back(std::chrono::duration_cast<std::chrono::minutes>(world.now()).count());
    return answer_of(server);
  };
  ClockWatch watch(process.loop(), process.log(), options);
  watch.start();
  world.run_for(std::chrono::seconds(15 * 60 - 1));
  CHECK(minutes["denies"] == std::vector<std::int64_t>{0});
  CHECK(minutes["brakes"] == std::vector<std::int64_t>{0, 2, 6, 14});
  CHECK(minutes["away"].size() == 15);
  CHECK(minutes["answers"].size() == 15);
  CHECK(watch.now().offset_ms == 7);
}

}  // namespace mendfs::gateway
