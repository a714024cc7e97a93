#include "env/posix/disk/read_around.h"

#include <catch2/catch.hpp>
#include <random>
#include <vector>

namespace mendfs {
namespace {

/// Reads at random places of so many large windows; how many of the reads fetched a small one.
double small_share(std::size_t window_count, int reads) {
  constexpr std::size_t kParts = ReadAround::kLarge / ReadAround::kSmall;
  std::mt19937 random(1);
  std::vector<bool> cached(window_count * kParts);
  ReadAround around;
  int small = 0;
  for (int i = 0; i < reads; ++i) {
    const std::size_t part = random() % cached.size();
    around.note(cached[part]);
    if (cached[part]) continue;
    const bool is_large = around.window() == ReadAround::kLarge;
    small += is_large ? 0 : 1;
    const std::size_t first = is_large ? part / kParts * kParts : part;
    for (std::size_t k = 0; k < (is_large ? kParts : 1); ++k) cached[first + k] = true;
  }
  return small / static_cast<double>(reads);
}

TEST_CASE("only a device that does not seek is asked for bytes before those that are read", "[posix]") {
  ReadAround around;
  const auto fetch = [&](int count, int microseconds, std::uint64_t distance = 16u << 20) {
    for (int i = 0; i < count; ++i) around.note_fetch(distance, std::chrono::microseconds(microseconds));
    return around.extent(ReadAround::kLarge + 4096, 512).first - ReadAround::kLarge;
  };
  CHECK(fetch(100, 200, 1u << 20) == 4096);
  CHECK(fetch(100, 200) == 0);
  CHECK(fetch(2, 8000) == 4096);
}

TEST_CASE("what fits the cache is fetched in large windows, what does not in small ones", "[posix]") {
  CHECK(small_share(1'000, 20'000) == 0);
  CHECK(small_share(4'000, 20'000) == 0);
  CHECK(small_share(100'000, 20'000) > 0.8);
}

}  // namespace
}  // namespace mendfs
