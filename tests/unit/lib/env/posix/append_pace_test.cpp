#include "env/posix/disk/append_pace.h"

#include <catch2/catch.hpp>

namespace mendfs {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kAppend = 256u << 10;
constexpr int kAppendsOfPause = AppendPace::kPauseMin / kAppend;

/// How many of them went past the cache.
int append_many(AppendPace& pace, int count, Duration each) {
  int past_cache = 0;
  for (int i = 0; i < count; ++i) {
    if (!pace.goes_past_cache(kAppend)) continue;
    pace.record_written(kAppend, each);
    ++past_cache;
  }
  return past_cache;
}

TEST_CASE("a quick device gets all large appends, also if it stands still now and then", "[posix]") {
  AppendPace pace;
  for (int i = 0; i < 10; ++i) {
    CHECK(append_many(pace, 1000, 300us) == 1000);
    CHECK(append_many(pace, 1, 50ms) == 1);
  }
}

TEST_CASE("a hard disk holds up the loop for a few appends, and ever more rarely", "[posix]") {
  AppendPace pace;
  CHECK(append_many(pace, 4096, 10ms) <= 15);
  CHECK(append_many(pace, 1 << 20, 10ms) <= 30);
}

TEST_CASE("a device that was quick for long is soon left alone when it becomes slow, and tried again", "[posix]") {
  AppendPace pace;
  for (int i = 0; i < 5; ++i) {
    (void)append_many(pace, 100'000, 300us);
    CHECK(append_many(pace, 100, 30ms) <= 4);
    CHECK(append_many(pace, 2 * kAppendsOfPause, 300us) >= kAppendsOfPause);
  }
}

TEST_CASE("a filesystem that refuses is not asked with each append", "[posix]") {
  AppendPace pace;
  pace.pause();
  CHECK(append_many(pace, kAppendsOfPause, 300us) == 0);
  CHECK(pace.goes_past_cache(kAppend));
}

TEST_CASE("a device is not tried while its syncs are slow", "[posix]") {
  AppendPace pace;
  pace.record_synced(4096, std::chrono::seconds(1));
  CHECK_FALSE(pace.goes_past_cache(AppendPace::kPauseMax));
  CHECK_FALSE(pace.goes_past_cache(AppendPace::kSizeMax));
  pace.record_synced(512U << 20, std::chrono::seconds(1));
  CHECK(pace.goes_past_cache(AppendPace::kSizeMax));
}

}  // namespace
}  // namespace mendfs
