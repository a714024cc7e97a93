#include "env/posix/system/core_demand.h"

#include <catch2/catch.hpp>

namespace mendfs {
namespace {

TEST_CASE("the demand for cores is high when a thread has to wait for one", "[posix]") {
  CHECK_FALSE(CoreDemand::is_high("0.20 0.18 0.12 1/80 11206\n", 2));
  CHECK_FALSE(CoreDemand::is_high("0.20 0.18 0.12 2/80 11206\n", 2));
  CHECK(CoreDemand::is_high("0.20 0.18 0.12 3/80 11206\n", 2));
  CHECK_FALSE(CoreDemand::is_high("31.07 9.40 3.12 64/4000 11206\n", 64));
  CHECK(CoreDemand::is_high("31.07 9.40 3.12 65/4000 11206\n", 64));
}

TEST_CASE("a text that says nothing of runnable threads asks for no core", "[posix]") {
  CHECK_FALSE(CoreDemand::is_high("", 2));
  CHECK_FALSE(CoreDemand::is_high("9 9 9 9", 2));
  CHECK_FALSE(CoreDemand::is_high("/", 2));
  CHECK_FALSE(CoreDemand::is_high("a b c d/e", 2));
}

}  // namespace
}  // namespace mendfs
