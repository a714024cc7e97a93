#include "env/posix/sockets/shared_memory.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <fstream>
#include <string>

namespace mendfs {
namespace {

/// Both ends in one process, as if they were two.
struct Ends {
  std::shared_ptr<SharedMemory> maker = SharedMemory::make();
  std::shared_ptr<SharedMemory> opener = SharedMemory::open(maker->offer());
};

Buffer filled(std::size_t size, char with) { return Buffer::copy_of(bytes_of(std::string(size, with))); }

bool is_filled(const Buffer& buffer, char with) {
  const ByteView bytes = buffer;
  return std::all_of(bytes.begin(), bytes.end(), [with](std::byte byte) { return byte == std::byte(with); });
}

TEST_CASE("what one end puts into shared memory the other takes, in both directions", "[posix]") {
  Ends ends;
  REQUIRE(ends.opener);
  const auto there = ends.maker->put({filled(100'000, 'a'), Buffer(), filled(5, 'b')});
  const auto back = ends.opener->put({filled(100'005, 'c')});
  REQUIRE((there && back));
  const Buffer taken = ends.opener->take(*there, 100'005).value();
  CHECK(is_filled(taken.slice(0, 100'000), 'a'));
  CHECK(is_filled(taken.slice(100'000, 5), 'b'));
  CHECK(is_filled(ends.maker->take(*back, 100'005).value(), 'c'));
}

TEST_CASE("shared memory has room again once what lies there was given back", "[posix]") {
  Ends ends;
  std::vector<Buffer> held;
  while (const auto place = ends.maker->put({filled(1 << 20, 'x')}))
    held.push_back(ends.opener->take(*place, 1 << 20).value());
  REQUIRE(held.size() == SharedMemory::kSize / (1 << 20));
  CHECK_FALSE(ends.maker->put({filled(1, 'y')}));
  // A part that is still held holds all of its piece.
  const Buffer part = held[1].slice(10, 10);
  held[1] = Buffer();
  CHECK_FALSE(ends.maker->put({filled(1, 'y')}));
  held[2] = Buffer();
  const auto place = ends.maker->put({filled(1 << 20, 'y')});
  REQUIRE(place);
  CHECK(is_filled(ends.opener->take(*place, 1 << 20).value(), 'y'));
  CHECK(is_filled(held[0], 'x'));
  CHECK(is_filled(part, 'x'));
  CHECK(is_filled(held[3], 'x'));
}

TEST_CASE("shared memory that many needed at once is given back, and can be had again", "[posix]") {
  Ends ends;
  const auto resident = [] {
    std::ifstream statm("/proc/self/statm");
    std::size_t pages = 0;
    for (int i = 0; i < 3; ++i) statm >> pages;  // the third is what is shared
    return pages * 4096;
  };
  const std::size_t before = resident();
  std::vector<Buffer> held;
  for (char i = 0; i < 30; ++i) {
    const auto place = ends.maker->put({filled(1 << 20, i)});
    REQUIRE(place);
    held.push_back(ends.opener->take(*place, 1 << 20).value());
  }
  ends.maker->shrink();
  CHECK(is_filled(held.back(), 29));
  CHECK(resident() > before + (30 << 20));
  held.clear();
  ends.maker->shrink();
  CHECK(resident() < before + (2 << 20));
  for (char i = 0; i < 30; ++i) {
    const auto place = ends.maker->put({filled(1 << 20, i)});
    REQUIRE(place);
    held.push_back(ends.opener->take(*place, 1 << 20).value());
    CHECK(is_filled(held.back(), i));
  }
}

TEST_CASE("bytes in shared memory outlive the end that put them there", "[posix]") {
  Ends ends;
  const auto place = ends.maker->put({filled(70'000, 'z')});
  Buffer taken = ends.opener->take(*place, 70'000).value();
  ends.maker.reset();
  ends.opener.reset();
  CHECK(is_filled(taken, 'z'));
}

TEST_CASE("places outside shared memory are refused", "[posix]") {
  Ends ends;
  CHECK(ends.opener->take(0, 0).code() == ErrorCode::Malformed);
  CHECK(ends.opener->take(0, SharedMemory::kSize + 1).code() == ErrorCode::Malformed);
  constexpr std::uint32_t kUnits = SharedMemory::kSize / SharedMemory::kUnitSize;
  CHECK(ends.opener->take(kUnits - 1, SharedMemory::kUnitSize + 1).code() == ErrorCode::Malformed);
  CHECK(ends.opener->take(kUnits, 1).code() == ErrorCode::Malformed);
  CHECK(ends.opener->take(UINT32_MAX, 1).code() == ErrorCode::Malformed);
  CHECK_FALSE(ends.maker->put({filled(SharedMemory::kSize + 1, 'x')}));
  CHECK_FALSE(ends.maker->put({}));
}

TEST_CASE("only what was offered is opened", "[posix]") {
  const std::shared_ptr<SharedMemory> made = SharedMemory::make();
  std::string forged = made->offer();
  forged.back() = forged.back() == '0' ? '1' : '0';
  CHECK(SharedMemory::open(made->offer()));
  for (const std::string& offer : {forged, std::string(), std::string("taken"), std::string("1.0.0"),
                                   std::string("1.0.00000000000000000000000000000000"), std::string(5000, '9')})
    CHECK_FALSE(SharedMemory::open(offer));
}

}  // namespace
}  // namespace mendfs
