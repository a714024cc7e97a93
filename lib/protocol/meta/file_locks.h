// The locks on one file: who has which bytes, and whom that keeps out. As fcntl(2) and flock(2) want it. Pure.
//
// Two rights of a delegation are locks, too: of a mount, not of a process (protocol/meta/delegation.h).
//
// What one owner has is in pieces that neither overlap nor, with the same type, touch. Locks of different owners can
// exclude each other for a moment: after a restart each mount says what it has, and some have not yet heard that they
// released it.
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "block/types.h"

namespace mendfs::protocol {

/// Those of processes do not know of each other, as on any file system of Linux.
enum class LockKind : std::uint8_t {
  Posix = 0,   // fcntl(2), with its locks of open file descriptions
  Flock = 1,   // flock(2): always all bytes
  Append = 2,  // the right to append: exclusive, all bytes
  /// The right to grant locks: exclusive, all bytes. It stands for all locks of the mount's processes, which the
  /// metaserver does not know meanwhile.
  Delegation = 3,
  kMax = Delegation,
};
constexpr bool is_of_process(LockKind kind) { return kind == LockKind::Posix || kind == LockKind::Flock; }
enum class LockType : std::uint8_t { None = 0, Shared = 1, Exclusive = 2, kMax = Exclusive };

/// The last byte that can be locked; also stands for "to the end, however long the file gets".
constexpr std::uint64_t kLockableMax = INT64_MAX;

/// The bytes from `first` to `last`, both included.
struct ByteSpan {
  std::uint64_t first = 0;
  std::uint64_t last = kLockableMax;
  auto operator<=>(const ByteSpan&) const = default;
  bool overlaps(const ByteSpan& other) const { return first <= other.last && other.first <= last; }
  template <class V>
  void fields(V& v) {
    v("first", first);
    v("last", last);
  }
};

struct LockOwner {
  SessionId session;
  std::uint64_t number = 0;  // the client's
  LockKind kind = LockKind::Posix;
  auto operator<=>(const LockOwner&) const = default;
  template <class V>
  void fields(V& v) {
    v("session", session);
    v("number", number);
    v("kind", kind);
  }
};

struct FileLock {
  LockOwner owner;
  LockType type = LockType::Shared;
  ByteSpan bytes;
  std::uint32_t pid = 0;
  std::int64_t since = 0;  // nanoseconds since 1970 (UTC)
  bool operator==(const FileLock&) const = default;
  template <class V>
  void fields(V& v) {
    v("owner", owner);
    v("type", type);
    v("bytes", bytes);
    v("pid", pid);
    v("since", since);
  }
};

using FileLocks = std::vector<FileLock>;

/// Whether the two cannot be had at the same time.
bool excludes(const FileLock& one, const FileLock& other);
/// A lock that keeps `wanted` from being granted, or nullptr.
const FileLock* find_excluding(const FileLocks& locks, const FileLock& wanted);
/// `granted` takes the place of whatever its owner had of these bytes.
void take(FileLocks& locks, FileLock granted);
/// The owner has nothing of these bytes any more.
void release(FileLocks& locks, const LockOwner& owner, ByteSpan bytes);

}  // namespace mendfs::protocol
