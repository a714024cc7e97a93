#include "metaserver/sessions/lock_queue.h"

#include <catch2/catch.hpp>
#include <random>
#include <set>

namespace mendfs::metaserver {
namespace {

using protocol::ByteSpan;
using protocol::LockKind;
using protocol::LockType;

constexpr SessionId kWaitingSession{1, 1};

FileLock lock_of(std::uint64_t owner, LockType type, ByteSpan bytes = {}, LockKind kind = LockKind::Posix) {
  return {.owner = {kWaitingSession, owner, kind}, .type = type, .bytes = bytes, .pid = 0, .since = 0};
}

/// Owners that each do one thing at a time, on a few files.
struct World {
  std::map<InodeNumber, FileLocks> files;
  LockQueue queue;
  std::map<std::uint64_t, LockQueue::Place> waiting;  // by owner

  Result<bool> is_deadlock(InodeNumber inode, const FileLock& wanted) const {
    return queue.is_deadlock(inode, wanted, [this](InodeNumber file) -> Result<FileLocks> {
      const auto found = files.find(file);
      return found == files.end() ? FileLocks{} : found->second;
    });
  }
  void wait(InodeNumber inode, const FileLock& wanted) {
    waiting[wanted.owner.number] = queue.enter(inode, wanted, wanted.owner.number, Time{});
  }
  void grant_ready() {
    for (auto& [inode, locks] : files) {
      for (const LockQueue::Place place : queue.ready(inode, locks)) {
        const FileLock granted = queue.waiters().at(place).wanted;
        REQUIRE(find_excluding(locks, granted) == nullptr);
        take(locks, granted);
        (void)queue.pause(place, Time{});
        queue.record_grant(inode, granted);
        waiting.erase(granted.owner.number);
      }
    }
  }
  /// Whether everybody gets what they wait for if all who have what they want end.
  bool can_end() {
    for (std::size_t before = SIZE_MAX; waiting.size() < before;) {
      before = waiting.size();
      for (auto& [inode, locks] : files)
        std::erase_if(locks, [&](const FileLock& lock) { return !waiting.contains(lock.owner.number); });
      grant_ready();
    }
    return waiting.empty();
  }
};

}  // namespace

TEST_CASE("locks are granted in the order in which they were asked for, shared ones together", "[locks]") {
  LockQueue queue;
  const FileLocks held = {lock_of(1, LockType::Exclusive)};
  const auto first = queue.enter(5, lock_of(2, LockType::Shared), 1, Time{});
  const auto second = queue.enter(5, lock_of(3, LockType::Exclusive), 2, Time{});
  const auto third = queue.enter(5, lock_of(4, LockType::Shared), 3, Time{});
  queue.enter(6, lock_of(5, LockType::Shared), 4, Time{});
  CHECK(queue.ready(5, held).empty());
  CHECK(queue.ready(5, {}) == std::vector{first, third});
  (void)queue.end(kWaitingSession, 1, Time{});
  (void)queue.end(kWaitingSession, 3, Time{});
  CHECK(queue.ready(5, {lock_of(2, LockType::Shared)}).empty());
  CHECK(queue.ready(5, {}) == std::vector{second});
}

TEST_CASE("who asks again has kept the place; who was gone for long, or ended the wait, has not", "[locks]") {
  using namespace std::chrono_literals;
  LockQueue queue;
  const auto place = queue.enter(5, lock_of(2, LockType::Exclusive), 1, Time{0s});
  const auto next = queue.enter(5, lock_of(3, LockType::Exclusive), 2, Time{0s});
  CHECK(queue.pause(place, Time{8s}));
  CHECK(queue.ready(5, {}) == std::vector{next});  // nobody would hear of the other
  CHECK(queue.enter(5, lock_of(2, LockType::Exclusive), 1, Time{9s}) == place);
  CHECK(queue.ready(5, {}) == std::vector{place});
  CHECK(queue.pause(place, Time{10s}));
  CHECK(queue.enter(5, lock_of(2, LockType::Exclusive), 1, Time{20s}) > next);
  CHECK(queue.end(kWaitingSession, 2, Time{20s}) == next);
  CHECK(queue.has_ended(next));
  CHECK(queue.ready(5, {}).size() == 1);
  // The question may arrive after its end.
  CHECK_FALSE(queue.end(kWaitingSession, 77, Time{20s}));
  CHECK(queue.has_ended(queue.enter(5, lock_of(4, LockType::Exclusive), 77, Time{20s})));
}

TEST_CASE("who has got what they waited for does not wait", "[locks]") {
  LockQueue queue;
  const FileLock lock = lock_of(2, LockType::Exclusive);
  const auto place = queue.enter(5, lock, 1, Time{});
  CHECK(queue.record_grant(6, lock).empty());
  CHECK(queue.record_grant(5, lock) == std::vector{place});  // also while a question of theirs is under way
  CHECK_FALSE(queue.has(place));
  CHECK(queue.pause(place, Time{}));
}

TEST_CASE("who appends all the time lets others go first", "[locks]") {
  LockQueue queue;
  const FileLock first = lock_of(1, LockType::Exclusive, {}, LockKind::Append);
  const FileLock second = lock_of(2, LockType::Exclusive, {}, LockKind::Append);
  const auto place = queue.enter(5, first, 1, Time{});
  queue.enter(5, second, 2, Time{});
  CHECK_FALSE(queue.is_others_turn(5, first, Time{}));
  CHECK(queue.is_others_turn(5, second, Time{}));
  CHECK_FALSE(queue.is_others_turn(6, second, Time{}));
  CHECK_FALSE(queue.is_others_turn(5, lock_of(3, LockType::Exclusive), Time{}));  // the order has no say there
  // Told that it is free, and about to take it, or gone.
  REQUIRE(queue.pause(place, Time{}));
  CHECK(queue.is_others_turn(5, second, Time{} + std::chrono::milliseconds(999)));
  CHECK_FALSE(queue.is_others_turn(5, second, Time{} + std::chrono::seconds(1)));
  (void)queue.record_grant(5, first);
  CHECK_FALSE(queue.is_others_turn(5, second, Time{}));
  CHECK(queue.is_others_turn(5, first, Time{}));
}

TEST_CASE("two that wait for each other are a deadlock, but not with flock", "[locks]") {
  World world;
  for (const LockKind kind : {LockKind::Posix, LockKind::Flock}) {
    world.files[1] = {lock_of(1, LockType::Exclusive, {}, kind)};
    world.files[2] = {lock_of(2, LockType::Exclusive, {}, kind)};
    world.wait(2, lock_of(1, LockType::Exclusive, {}, kind));
    CHECK(world.is_deadlock(1, lock_of(2, LockType::Exclusive, {}, kind)).value() == (kind == LockKind::Posix));
    CHECK_FALSE(world.is_deadlock(1, lock_of(3, LockType::Exclusive, {}, kind)).value());
  }
}

TEST_CASE("a wait is a deadlock if and only if it could never end, for random locks on a few files", "[locks]") {
  const std::uint64_t seed = GENERATE(range(1, 201));
  INFO("seed " << seed);
  std::mt19937_64 random(seed);
  World world;
  for (InodeNumber inode = 1; inode <= 3; ++inode) world.files[inode] = {};
  for (int step = 0; step < 200; ++step) {
    const std::uint64_t owner = random() % 6;
    if (world.waiting.contains(owner)) continue;
    const InodeNumber inode = 1 + random() % 3;
    const std::uint64_t first = random() % 4;
    const ByteSpan bytes{first, first + random() % 2};
    FileLocks& locks = world.files[inode];
    if (random() % 3 == 0) {
      release(locks, {kWaitingSession, owner, LockKind::Posix}, bytes);
      world.grant_ready();
      continue;
    }
    const FileLock wanted = lock_of(owner, random() % 2 == 0 ? LockType::Shared : LockType::Exclusive, bytes);
    if (find_excluding(locks, wanted) == nullptr) {
      take(locks, wanted);
      world.grant_ready();
      continue;
    }
    const bool is_deadlock = world.is_deadlock(inode, wanted).value();
    World with_wait = world;
    with_wait.wait(inode, wanted);
    REQUIRE(with_wait.can_end() == !is_deadlock);
    if (!is_deadlock) world.wait(inode, wanted);
  }
}

}  // namespace mendfs::metaserver
