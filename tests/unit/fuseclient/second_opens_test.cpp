#include "fuseclient/requests/second_opens.h"

#include <catch2/catch.hpp>

using namespace mendfs;
using namespace mendfs::fuse;
using Asked = SecondOpens::Asked;

TEST_CASE("the open after a stale one is the second, for its thread and once", "[fuse]") {
  SecondOpens opens;
  CHECK_FALSE(opens.take(10));
  opens.record_refusal(10, Asked::FirstOpen, ErrorCode::StaleHandle);
  CHECK_FALSE(opens.take(11));
  CHECK(opens.take(10));
  CHECK_FALSE(opens.take(10));
}

TEST_CASE("a system call that has failed has no second open", "[fuse]") {
  SecondOpens opens;
  opens.record_refusal(10, Asked::FirstOpen, ErrorCode::NotFound);
  CHECK_FALSE(opens.take(10));
  opens.record_refusal(10, Asked::FirstOpen, ErrorCode::StaleHandle);
  opens.record_refusal(10, Asked::SomethingElse, ErrorCode::NotFound);  // the name is gone
  CHECK_FALSE(opens.take(10));
  opens.record_refusal(10, Asked::SomethingElse, ErrorCode::StaleHandle);
  CHECK_FALSE(opens.take(10));
}
