#include "gateway/site/history.h"

#include <catch2/catch.hpp>

namespace mendfs::gateway {

using namespace std::chrono_literals;

TEST_CASE("Percentiles lie within the group that has them", "[gateway]") {
  CallTimes calls;
  CHECK(percentile(calls, 0.5) == 0);
  for (int i = 0; i < 99; ++i) calls.add(300us, 0);
  calls.add(20ms, 0);
  CHECK(percentile(calls, 0.5) > 0.00025);
  CHECK(percentile(calls, 0.99) <= 0.0005);
  CHECK(percentile(calls, 1) == Approx(0.025));
  calls.add(1h, 0);
  CHECK(percentile(calls, 1) == 5);
}

TEST_CASE("A server that has started anew counts from zero", "[gateway]") {
  CallTimes last;
  last.add(1ms, 100);
  last.add(1ms, 100);
  CallTimes now = last;
  now.add(1ms, 50);
  CHECK(since(last, now).count() == 1);
  CHECK(since(last, now).bytes == 50);
  CallTimes restarted;
  restarted.add(1ms, 7);
  CHECK(since(last, restarted).bytes == 7);
}

}  // namespace mendfs::gateway
