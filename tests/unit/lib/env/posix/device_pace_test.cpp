#include "env/posix/disk/device_pace.h"

#include <catch2/catch.hpp>

namespace mendfs {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kRead = 256u << 10;

int quick_answers(DevicePace& pace) {
  int count = 0;
  for (int i = 0; i < 64; ++i) count += pace.is_quick() ? 1 : 0;
  return count;
}

TEST_CASE("a quick device is known by its best read, however busy it is from then on", "[posix]") {
  DevicePace pace;
  CHECK(quick_answers(pace) == 64);
  for (int i = 0; i < 5000; ++i) pace.note(kRead, i == 100 ? 300us : 30ms);
  CHECK(quick_answers(pace) == 64);
}

TEST_CASE("a slow device is found out, and tried again now and then", "[posix]") {
  DevicePace pace;
  for (int i = 0; i < 2000; ++i) pace.note(kRead, i == 1000 ? 500us : 1500us);
  for (int i = 0; i < 1000; ++i) pace.note(4096, 10us);  // says nothing
  const int tried = quick_answers(pace);
  CHECK(tried > 0);
  CHECK(tried < 10);
  pace.note(kRead, 300us);
  CHECK(quick_answers(pace) == 64);
}

}  // namespace
}  // namespace mendfs
