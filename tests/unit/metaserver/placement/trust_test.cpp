#include "metaserver/placement/trust.h"

#include <catch2/catch.hpp>
#include <chrono>

namespace mendfs::metaserver::trust_test {

using namespace std::chrono_literals;

TEST_CASE("the pause for a slow disk doubles, until it was quick for six hours", "[placement]") {
  Trust trust{PlanOptions()};
  const auto pause_at = [&](Time now) {
    trust.note_slowness(0, now);
    return trust.rests_until(0, now).value() - now;
  };
  CHECK(pause_at(1h) == 1min);
  CHECK(pause_at(7h) == 2min);
  CHECK(pause_at(14h) == 1min);
}

}  // namespace mendfs::metaserver::trust_test
