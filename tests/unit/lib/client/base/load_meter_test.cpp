#include "client/base/load_meter.h"

#include <catch2/catch.hpp>

namespace mendfs::client::load_meter_test {

using namespace std::chrono_literals;
using protocol::LoadAmounts;

void write_as(LoadMeter& meter, std::uint32_t uid) {
  LoadMeter::Call call = meter.begin({.uid = uid});
  meter.advance(call, 0, 100);
  meter.end(call, 5ns);
}

TEST_CASE("a call is waiting once it has stood still for a whole period", "[load]") {
  LoadMeter meter;
  LoadMeter::Call call = meter.begin({.account = "ann"});
  CHECK(meter.take(1s).users.at(0).waiting == 0);
  CHECK(meter.take(1s).users.at(0).waiting == 1);
  meter.advance(call, 30, 0);
  protocol::UserLoad load = meter.take(1s).users.at(0);
  CHECK((load.waiting == 0 && load.recent == LoadAmounts{30, 0, 0, 0}));
  meter.end(call, 7ns);
  load = meter.take(1s).users.at(0);
  CHECK((load.waiting == 0 && load.recent == LoadAmounts{0, 0, 1, 7} && load.total == LoadAmounts{30, 0, 1, 7}));
}

TEST_CASE("many users take bounded memory, nothing is lost, and a busy one gets a row", "[load]") {
  constexpr std::uint64_t kUsers = 10'000;
  constexpr std::uint32_t kBusy = 70'000;
  LoadMeter meter;
  const LoadMeter::Call open = meter.begin({.uid = 0});
  for (std::uint32_t uid = 1; uid <= kUsers; ++uid) write_as(meter, uid);
  CHECK(meter.take(1s).users.size() == protocol::kLoadUsersMax + 1);
  write_as(meter, kBusy);
  CHECK(meter.take(1s).users.size() == 2);
  write_as(meter, kBusy);
  meter.end(open, 0s);
  const protocol::LoadReport report = meter.take(1s);
  REQUIRE(report.users.size() == 3);
  CHECK((report.users[1].user.uid == kBusy && report.users[1].recent == LoadAmounts{0, 100, 1, 5}));
  CHECK(report.users[2].user == protocol::LoadUser());
  CHECK(report.users[2].total == LoadAmounts{0, 100 * (kUsers + 1), kUsers + 1, 5 * (kUsers + 1)});
}

}  // namespace mendfs::client::load_meter_test
