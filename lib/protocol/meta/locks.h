// What clients ask the metaserver about file locks: fcntl(2) and flock(2) between all mounts. As meta.h.
//
// Taking a lock is a change that is answered at once. Who has to wait asks a second, long question, which changes
// nothing: it is answered when the lock can be taken, and then the client tries again. So a wait, however long, holds
// up no other change of its session.
//
// A client numbers the owners of its locks as it likes. Whatever session they name in a request, it is the caller's.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/file_locks.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::protocol {

/// What one mount may have.
constexpr std::size_t kLocksPerMountMax = 8192;
/// On one file, of all owners together.
constexpr std::size_t kLocksPerFileMax = 4096;

enum class LockResult : std::uint8_t {
  Granted = 0,
  Taken = 1,    // by another owner, at least some of it
  TooMany = 2,  // there are as many locks as there may be
  NotYet = 3,   // ask again: a session has not claimed its locks since a restart, or has just got the delegation
  kMax = NotYet,
};

/// Takes a lock, or changes the type of one. On any other result than Granted the owner has what it had before.
struct LockRequest {
  static constexpr const char* kMethod = "fs.lock";
  static constexpr bool kMayChange = true;
  struct Answer {
    LockResult result = LockResult::Granted;
    // If granted.
    Attributes attributes;
    /// Whether others may have changed the file since log entry `known` of the request.
    bool is_changed_elsewhere = true;
    template <class V>
    void fields(V& v) {
      v("result", result);
      v("attributes", attributes);
      v("is_changed_elsewhere", is_changed_elsewhere);
    }
  };
  using Reply = Answer;
  CallHeader call;
  InodeNumber inode = 0;
  FileLock lock;
  /// The owner had the bytes exclusively, and the mount has written since it last told so: others must look again.
  bool has_written = false;
  /// All that others did to the file up to this log entry is known to the client, and in which epoch it heard so.
  std::uint64_t known = 0;
  std::uint64_t known_epoch = 0;
  InodeNumber parent = 0;  // 0: no name is known. For people
  std::string name;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("lock", lock);
    v("has_written", has_written);
    v("known", known);
    v("known_epoch", known_epoch);
    v("parent", parent);
    v("name", name);
  }
};

/// Answered when this lock could be taken, or after a while. Those who wait are told in the order in which they came;
/// who asks again under the same number at once has kept the place.
struct AwaitLockRequest {
  static constexpr const char* kMethod = "fs.await_lock";
  static constexpr bool kMayChange = false;
  enum class News : std::uint8_t {
    Free = 0,
    StillTaken = 1,
    Deadlock = 2,  // those who have it wait for this owner
    kMax = Deadlock,
  };
  struct Answer {
    News news = News::Free;
    template <class V>
    void fields(V& v) {
      v("news", news);
    }
  };
  using Reply = Answer;
  CallHeader call;
  InodeNumber inode = 0;
  FileLock lock;
  std::uint64_t wait = 0;  // the client's number for this wait
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("lock", lock);
    v("wait", wait);
  }
};

/// The wait with this number is over: its question is answered, and nobody is told that he waits for its owner.
struct EndWaitRequest {
  static constexpr const char* kMethod = "fs.end_wait";
  static constexpr bool kMayChange = false;
  using Reply = Nothing;
  CallHeader call;
  std::uint64_t wait = 0;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("wait", wait);
  }
};

/// The owner gives up what it has of these bytes. What the client wrote under the lock is on all copies, and reported.
struct UnlockRequest {
  static constexpr const char* kMethod = "fs.unlock";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  CallHeader call;
  InodeNumber inode = 0;
  LockOwner owner;
  ByteSpan bytes;
  bool has_written = false;  // as in LockRequest
  /// With the end of a delegation: all locks that the mount's processes have on the file. They take its place.
  FileLocks handed_over;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("owner", owner);
    v("bytes", bytes);
    v("has_written", has_written);
    v.since(17, "handed_over", handed_over);
  }
};

/// What would keep this lock from being granted now, as F_GETLK asks.
struct TestLockRequest {
  static constexpr const char* kMethod = "fs.test_lock";
  static constexpr bool kMayChange = false;
  struct Answer {
    std::optional<FileLock> lock;
    template <class V>
    void fields(V& v) {
      v("lock", lock);
    }
  };
  using Reply = Answer;
  CallHeader call;
  InodeNumber inode = 0;
  FileLock lock;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("inode", inode);
    v("lock", lock);
  }
};

struct ClaimedFile {
  InodeNumber inode = 0;
  FileLocks locks;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("locks", locks);
  }
};

/// All locks that this session has: said once in each start of the metaserver, which may have lost the last changes in
/// a restore, and at the beginning of a session that follows a lapsed one. Until every mount has said so, locks are
/// granted to nobody. What was granted in an earlier log entry than this one, and is not listed, is gone.
struct ClaimLocksRequest {
  static constexpr const char* kMethod = "fs.claim_locks";
  static constexpr bool kMayChange = true;
  using Reply = Nothing;
  CallHeader call;
  std::vector<ClaimedFile> files;  // with kLocksPerMountMax locks at most
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("files", files);
  }
};

}  // namespace mendfs::protocol
