#include "protocol/meta/file_locks.h"

#include <algorithm>
#include <utility>

namespace mendfs::protocol {

namespace {

bool are_adjacent(const ByteSpan& one, const ByteSpan& other) {
  const auto is_right_before = [](const ByteSpan& before, const ByteSpan& after) {
    return before.last < after.first && after.first - before.last == 1;
  };
  return is_right_before(one, other) || is_right_before(other, one);
}

bool stands_for(const FileLock& delegation, const FileLock& lock) {
  return delegation.owner.kind == LockKind::Delegation && is_of_process(lock.owner.kind);
}

}  // namespace

bool excludes(const FileLock& one, const FileLock& other) {
  if (stands_for(one, other) || stands_for(other, one)) return one.owner.session != other.owner.session;
  if (one.owner.kind != other.owner.kind || one.owner == other.owner) return false;
  if (one.type == LockType::Shared && other.type == LockType::Shared) return false;
  return one.bytes.overlaps(other.bytes);
}

const FileLock* find_excluding(const FileLocks& locks, const FileLock& wanted) {
  const auto found =
      std::find_if(locks.begin(), locks.end(), [&](const FileLock& lock) { return excludes(lock, wanted); });
  return found == locks.end() ? nullptr : &*found;
}

void take(FileLocks& locks, FileLock granted) {
  release(locks, granted.owner, granted.bytes);
  std::erase_if(locks, [&](const FileLock& lock) {
    if (lock.owner != granted.owner || lock.type != granted.type || !are_adjacent(lock.bytes, granted.bytes))
      return false;
    granted.bytes.first = std::min(granted.bytes.first, lock.bytes.first);
    granted.bytes.last = std::max(granted.bytes.last, lock.bytes.last);
    granted.since = std::min(granted.since, lock.since);
    return true;
  });
  locks.push_back(std::move(granted));
}

void release(FileLocks& locks, const LockOwner& owner, ByteSpan bytes) {
  FileLocks rest;
  for (const FileLock& lock : locks) {
    if (lock.owner != owner || !lock.bytes.overlaps(bytes)) {
      rest.push_back(lock);
      continue;
    }
    const auto keep = [&](std::uint64_t first, std::uint64_t last) {
      rest.push_back(lock);
      rest.back().bytes = {first, last};
    };
    if (lock.bytes.first < bytes.first) keep(lock.bytes.first, bytes.first - 1);
    if (lock.bytes.last > bytes.last) keep(bytes.last + 1, lock.bytes.last);
  }
  locks = std::move(rest);
}

}  // namespace mendfs::protocol
