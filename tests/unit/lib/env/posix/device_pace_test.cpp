#include "env/posix/disk/device_pace.h"

#include <catch2/catch.hpp>

namespace mendfs {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kRead = 256u << 10;

int quick_answers(DevicePace& pace) {
  int count = 0;
  for (int i = 0; i < 256; ++i) count += pace.is_quick() ? 1 : 0;
  return count;
}

/// So many begin at `now`, and the device ends one after the other.
void read_together(DevicePace& pace, Time& now, int count, Duration each, Duration way = 0us) {
  const Time began = now;
  now += way;
  for (int i = 0; i < count; ++i) pace.note(kRead, began, now += each);
}

TEST_CASE("a quick device is known by its best read, however busy it is from then on", "[posix]") {
  DevicePace pace;
  Time now{};
  CHECK(quick_answers(pace) == 256);
  for (int i = 0; i < 5000; ++i) read_together(pace, now, 1, i == 100 ? 300us : 30ms);
  CHECK(quick_answers(pace) == 256);
}

TEST_CASE("a quick device is known although no single read is quick", "[posix]") {
  DevicePace pace;
  Time now{};
  for (int i = 0; i < 100; ++i) read_together(pace, now, 8, 200us, 1ms);
  CHECK(quick_answers(pace) == 256);
}

TEST_CASE("a slow device is found out, and tried again now and then", "[posix]") {
  DevicePace pace;
  Time now{};
  for (int i = 0; i < 200; ++i) read_together(pace, now, 1 + i % 20, 500us);
  for (int i = 0; i < 1000; ++i) pace.note(4096, now, now + 10us);  // says nothing
  // The loop was busy, and hears of eight old reads together with a new one.
  for (int i = 0; i < 8; ++i) pace.note(kRead, now, now + 10ms);
  pace.note(kRead, now + 9500us, now + 10ms);
  now += 10ms;
  CHECK(quick_answers(pace) == 16);
  read_together(pace, now, 1, 300us);
  CHECK(quick_answers(pace) == 256);
}

}  // namespace
}  // namespace mendfs
