#include "fuseclient/requests/cuts_under_way.h"

#include <catch2/catch.hpp>

namespace mendfs::fuse {

using namespace std::chrono_literals;

TEST_CASE("the kernel may miss a cut until the thread that asked for it has gone on", "[fuse]") {
  constexpr InodeNumber kFile = 7;
  std::optional<Duration> run_time;  // it sleeps until it is answered
  CutsUnderWay cuts([&](pid_t) { return run_time; });
  Time now = 100s;
  cuts.record_question(kFile, 10, 1, now);
  CHECK_FALSE(cuts.may_miss(kFile, 5000, now));  // it is not cut yet
  CHECK(cuts.may_miss(kFile, 10, now));
  cuts.record_answer(kFile, now);
  run_time = 1s;
  cuts.record_question(kFile + 1, 0, 2, now);
  CHECK_FALSE(cuts.may_miss(kFile + 2, 10, now));
  CHECK(cuts.may_miss(kFile, 10, now));
  CHECK(cuts.may_miss(kFile, 10, now += 1s));
  SECTION("it sleeps") { run_time.reset(); }
  SECTION("it has run") { run_time = 1010ms; }
  SECTION("somebody writes") { cuts.record_write(kFile); }
  SECTION("it never runs") { now += kRunsWithin; }
  CHECK_FALSE(cuts.may_miss(kFile, 10, now));
}

}  // namespace mendfs::fuse
