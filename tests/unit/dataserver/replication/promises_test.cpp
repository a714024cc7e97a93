#include "dataserver/replication/primary/promises.h"

#include <catch2/catch.hpp>

#include "protocol/common/timing.h"

namespace mendfs::replication::promises_test {
namespace {

constexpr InodeNumber kFile = 5;
const SessionId kOne{1, 1};
const SessionId kOther{2, 2};

struct Fixture {
  Fixture() { versions.begin(3); }
  Versions versions;
  Promises promises{versions};
  Time now{};

  /// An ordinary synced write; what is promised then.
  Version write(const SessionId& writer) {
    promises.take_back(kFile, writer);
    return promises.give(kFile, writer, now);
  }
};

}  // namespace

TEST_CASE("a promised version is used once, by the session that has it", "[promises]") {
  Fixture f;
  CHECK(f.write(kOne).is_zero());
  const Version promised = f.write(kOne);
  CHECK(promised.term == 3);
  CHECK(f.versions.is_outstanding(promised));
  CHECK_FALSE(f.promises.use(kFile, kOther, promised));
  CHECK_FALSE(f.promises.use(kFile + 1, kOne, promised));
  CHECK_FALSE(f.promises.use(kFile, kOne, {}));
  CHECK(f.promises.use(kFile, kOne, promised));
  CHECK_FALSE(f.promises.use(kFile, kOne, promised));
  CHECK(f.versions.is_outstanding(promised));
  CHECK(f.promises.take_unused(f.now).empty());
}

TEST_CASE("whatever else is written to a file takes the promise back", "[promises]") {
  Fixture f;
  f.write(kOne);
  const Version promised = f.write(kOne);
  f.promises.take_back(kFile + 1, kOther);
  CHECK(f.promises.take_unused(f.now).empty());
  CHECK(f.write(kOne) > promised);
  CHECK_FALSE(f.promises.use(kFile, kOne, promised));
  // Its session may still send something under it.
  CHECK(f.promises.take_unused(f.now).empty());
  f.now += timing::kPromiseKept;
  CHECK(f.promises.take_unused(f.now).front() == promised);
  CHECK(f.promises.take_unused(f.now).empty());
  // Until somebody has seen to it.
  CHECK(f.versions.is_outstanding(promised));
}

TEST_CASE("a file that two sessions write by turns is promised to neither", "[promises]") {
  Fixture f;
  f.write(kOne);
  CHECK_FALSE(f.write(kOne).is_zero());
  for (int i = 0; i < 3; ++i) {
    CHECK(f.write(kOther).is_zero());
    CHECK(f.write(kOne).is_zero());
  }
  CHECK_FALSE(f.write(kOne).is_zero());
}

TEST_CASE("a promise ends with time, and who seldom syncs gets none", "[promises]") {
  Fixture f;
  f.write(kOne);
  const Version promised = f.write(kOne);
  f.now += timing::kPromiseUsed;
  CHECK(f.promises.take_unused(f.now).empty());
  f.now += timing::kPromiseKept;
  CHECK(f.promises.take_unused(f.now) == std::vector<Version>{promised});
  CHECK(f.promises.empty());
  f.write(kOne);
  f.now += timing::kPromiseUsed;
  CHECK(f.write(kOne).is_zero());
  CHECK_FALSE(f.write(kOne).is_zero());
}

TEST_CASE("each version for a first write is used once, in any order, by its session", "[promises]") {
  Fixture f;
  const Version first = f.promises.give_first(kOne, f.now);
  const Version second = f.promises.give_first(kOne, f.now);
  CHECK(second > first);
  CHECK_FALSE(f.promises.use_first(kOther, second));
  CHECK(f.promises.use_first(kOne, second));
  CHECK_FALSE(f.promises.use_first(kOne, second));
  CHECK_FALSE(f.promises.use(kFile, kOne, first));
  f.now += timing::kPromiseKept;
  CHECK(f.promises.take_unused(f.now) == std::vector<Version>{first});
  CHECK_FALSE(f.promises.use_first(kOne, first));
  CHECK(f.promises.empty());
}

}  // namespace mendfs::replication::promises_test
