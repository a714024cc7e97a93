#include "fuseclient/requests/second_opens.h"

#include <catch2/catch.hpp>
#include <cstdint>
#include <vector>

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

TEST_CASE("a missing ACL does not end the second attempt of an open", "[fuse]") {
  SecondOpens opens;
  opens.record_refusal(10, Asked::FirstOpen, ErrorCode::StaleHandle);
  opens.record_refusal(10, Asked::SomethingElse, ErrorCode::NoAttribute);
  CHECK(opens.take(10));
}

TEST_CASE("later workers know of a second open until it is answered", "[fuse]") {
  std::vector<std::uint64_t> memory(100);
  const auto as_next_worker = [&](const auto& work) {
    client::Ledger ledger(memory);
    SecondOpens opens;
    REQUIRE(opens.attach(ledger).ok());
    work(opens);
  };
  as_next_worker([](SecondOpens& opens) { opens.record_refusal(10, Asked::FirstOpen, ErrorCode::StaleHandle); });
  as_next_worker([](SecondOpens& opens) { CHECK(opens.take(10)); });
  const bool succeeds = GENERATE(false, true);
  as_next_worker([&](SecondOpens& opens) {
    CHECK_FALSE(opens.take(11));
    CHECK(opens.take(10));
    succeeds ? opens.record_success(10) : opens.record_refusal(10, Asked::SomethingElse, ErrorCode::StaleHandle);
  });
  as_next_worker([](SecondOpens& opens) { CHECK_FALSE(opens.take(10)); });
}
