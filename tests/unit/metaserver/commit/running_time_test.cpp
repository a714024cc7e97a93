#include "metaserver/namespace/records/running_time.h"

#include <catch2/catch.hpp>

namespace mendfs::metaserver::running_time_test {

TEST_CASE("an age is never too great, and lacks a hundredth at most, with few marks") {
  constexpr std::int64_t kStep = 1000;
  constexpr std::int64_t kCount = 5000;
  RunningTime time;
  for (std::int64_t i = 1; i <= kCount; ++i) time.advance({.ran = i * kStep, .inode = static_cast<std::uint64_t>(i)});
  CHECK(time.marks.size() < 1000);
  for (std::int64_t i = 1; i <= kCount; ++i) {
    const std::int64_t age = time.age(Series::Inodes, static_cast<std::uint64_t>(i)).count();
    const std::int64_t truth = (kCount - i) * kStep;
    REQUIRE((age <= truth && age >= truth - truth / 100));
  }
  CHECK(time.age(Series::Inodes, kCount + 1) == Duration::zero());
}

TEST_CASE("an idle filesystem gets no marks, and its time does not go back") {
  RunningTime time;
  time.advance({.ran = 10, .epoch = 1, .trash_entry = 7});
  time.advance({.ran = 20, .epoch = 2, .trash_entry = 7, .fence = 1});
  for (const std::int64_t ran : {30, 50, 40}) time.advance({.ran = ran, .epoch = 2, .trash_entry = 7, .fence = 1});
  CHECK(time.marks.size() == 2);
  CHECK(time.age(Series::TrashEntries, 7) == Duration(40));
  CHECK(time.age(Series::Epochs, 2) == Duration(30));
  CHECK(time.age(Series::Fences, 1) == Duration(30));
}

}  // namespace mendfs::metaserver::running_time_test
