#include "protocol/meta/file_locks.h"

#include <algorithm>
#include <array>
#include <catch2/catch.hpp>
#include <random>

namespace mendfs::protocol {
namespace {

constexpr std::size_t kOwners = 4;
constexpr std::uint64_t kBytes = 24;

/// Three that exclude each other, and one of flock(2) that excludes none of them.
LockOwner owner(std::size_t i) { return {SessionId{1, i / 2}, i % 2, i == 3 ? LockKind::Flock : LockKind::Posix}; }

/// What each owner has of each byte.
using Model = std::array<std::array<LockType, kBytes>, kOwners>;

bool is_free(const Model& model, std::size_t wanting, LockType type, ByteSpan bytes) {
  for (std::size_t other = 0; other < kOwners; ++other) {
    if (other == wanting || owner(other).kind != owner(wanting).kind) continue;
    for (std::uint64_t byte = bytes.first; byte <= bytes.last; ++byte) {
      const LockType had = model[other][byte];
      if (had != LockType::None && (had == LockType::Exclusive || type == LockType::Exclusive)) return false;
    }
  }
  return true;
}

LockType found(const FileLocks& locks, std::size_t i, std::uint64_t byte) {
  LockType type = LockType::None;
  for (const FileLock& lock : locks) {
    if (lock.owner != owner(i) || !lock.bytes.overlaps({byte, byte})) continue;
    REQUIRE(type == LockType::None);  // the pieces of one owner do not overlap
    type = lock.type;
  }
  return type;
}

/// The fewest pieces that can say it.
std::size_t pieces(const Model& model) {
  std::size_t count = 0;
  for (const auto& bytes : model)
    for (std::uint64_t byte = 0; byte < kBytes; ++byte)
      count += bytes[byte] != LockType::None && (byte == 0 || bytes[byte - 1] != bytes[byte]);
  return count;
}

}  // namespace

TEST_CASE("locks on one file are what a table of bytes says, for random operations", "[locks]") {
  const std::uint64_t seed = GENERATE(range(1, 41));
  INFO("seed " << seed);
  std::mt19937_64 random(seed);
  Model model{};
  FileLocks locks;
  std::size_t refused = 0;
  for (int step = 0; step < 400; ++step) {
    const std::size_t who = random() % kOwners;
    const std::uint64_t one = random() % kBytes;
    const std::uint64_t other = random() % kBytes;
    const ByteSpan bytes{std::min(one, other), std::max(one, other)};
    const auto type = static_cast<LockType>(random() % 3);
    if (type == LockType::None) {
      release(locks, owner(who), bytes);
    } else {
      const FileLock wanted{.owner = owner(who), .type = type, .bytes = bytes, .pid = 0, .since = step};
      const bool is_granted = find_excluding(locks, wanted) == nullptr;
      REQUIRE(is_granted == is_free(model, who, type, bytes));
      if (!is_granted) ++refused;
      if (!is_granted) continue;
      take(locks, wanted);
    }
    std::fill(model[who].begin() + static_cast<std::ptrdiff_t>(bytes.first),
              model[who].begin() + static_cast<std::ptrdiff_t>(bytes.last) + 1, type);
    for (std::size_t i = 0; i < kOwners; ++i)
      for (std::uint64_t byte = 0; byte < kBytes; ++byte) REQUIRE(found(locks, i, byte) == model[i][byte]);
    REQUIRE(locks.size() == pieces(model));
  }
  CHECK(refused > 20);
}

TEST_CASE("a lock can reach to the last byte there is, and be split there", "[locks]") {
  FileLocks locks;
  take(locks, {.owner = owner(0), .type = LockType::Exclusive, .bytes = {0, kLockableMax}, .pid = 1, .since = 1});
  release(locks, owner(0), {kLockableMax, kLockableMax});
  REQUIRE(locks.size() == 1);
  CHECK(locks[0].bytes == ByteSpan{0, kLockableMax - 1});
  release(locks, owner(0), {0, 0});
  CHECK(locks[0].bytes == ByteSpan{1, kLockableMax - 1});
  take(locks, {.owner = owner(0), .type = LockType::Exclusive, .bytes = {0, 0}, .pid = 1, .since = 7});
  REQUIRE(locks.size() == 1);
  CHECK(locks[0].bytes == ByteSpan{0, kLockableMax - 1});
  CHECK(locks[0].since == 1);
  release(locks, owner(0), {0, kLockableMax});
  CHECK(locks.empty());
}

}  // namespace mendfs::protocol
