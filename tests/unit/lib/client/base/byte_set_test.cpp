#include "client/base/byte_set.h"

#include <catch2/catch.hpp>
#include <vector>

#include "tests/sim/world/random.h"

namespace mendfs::client {

TEST_CASE("a set of bytes is what a list of all of them would be", "[byte_set]") {
  constexpr std::uint64_t kSize = 40;
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    sim::SimRandom random(seed);
    ByteSet set;
    std::vector<bool> model(kSize);
    for (int step = 0; step < 40; ++step) {
      const std::uint64_t begin = random.below(kSize);
      const std::uint64_t end = random.below(kSize + 1);
      const bool adds = random.one_in(2);
      adds ? set.add(begin, end) : set.remove(begin, end);
      for (std::uint64_t i = begin; i < end; ++i) model[i] = adds;
      const std::uint64_t from = random.below(kSize);
      std::uint64_t first_in = from;
      while (first_in < kSize && !model[first_in]) ++first_in;
      std::uint64_t first_not_in = from;
      while (first_not_in < kSize && model[first_not_in]) ++first_not_in;
      INFO("seed " << seed << ", step " << step << ", from " << from);
      REQUIRE(set.first_in(from) == (first_in == kSize ? UINT64_MAX : first_in));
      REQUIRE(set.first_not_in(from) == first_not_in);
      std::uint64_t count = 0;
      std::size_t stretches = 0;
      for (std::uint64_t i = 0; i < kSize; ++i) {
        if (model[i] && i >= begin && i < end) ++count;
        if (model[i] && (i == 0 || !model[i - 1])) ++stretches;
      }
      REQUIRE(set.count(begin, end) == count);
      REQUIRE(set.stretch_count() == stretches);
      REQUIRE(set.empty() == (stretches == 0));
    }
  }
}

}  // namespace mendfs::client
