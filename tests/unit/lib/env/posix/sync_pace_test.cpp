#include "env/posix/disk/sync_pace.h"

#include <catch2/catch.hpp>

namespace mendfs {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kSmall = 4096;

TEST_CASE("a device is quick once it has been so for a while, until it is slow", "[posix]") {
  SyncPace pace;
  CHECK_FALSE(pace.is_quick());
  for (int i = 0; i < 100; ++i) pace.note(kSmall, 300us);
  CHECK(pace.is_quick());
  pace.note(kSmall, 10ms);
  CHECK_FALSE(pace.is_quick());
  pace.note(kSmall, 300us);
  CHECK_FALSE(pace.is_quick());
}

TEST_CASE("no device is quick enough for a loop that must never wait", "[posix]") {
  SyncPace pace;
  pace.keep_off_loop();
  for (int i = 0; i < 100; ++i) pace.note(kSmall, 1us);
  CHECK_FALSE(pace.is_quick());
}

TEST_CASE("after much was written out the device has to show anew that it is quick", "[posix]") {
  SyncPace pace;
  for (int i = 0; i < 100; ++i) pace.note(1u << 20, 300us);
  CHECK_FALSE(pace.is_quick());
  for (int i = 0; i < 100; ++i) pace.note(kSmall, 300us);
  CHECK(pace.is_quick());
  pace.note(1u << 20, 300us);
  CHECK_FALSE(pace.is_quick());
}

}  // namespace
}  // namespace mendfs
