// The mount itself: libfuse's session, what was agreed with the kernel, and the receiving of requests, which happens on
// the loop thread: handing each over from another thread would cost as much as the rest of it.
#pragma once

#define FUSE_USE_VERSION 312
#include <fcntl.h>
#include <fuse3/fuse_lowlevel.h>
#include <sys/uio.h>

#include <functional>
#include <memory>
#include <string>

#include "base/error.h"
#include "env/loop.h"
#include "env/readiness.h"
#include "env/threads.h"
#include "fuseclient/requests/invalidator.h"
#include "fuseclient/requests/kernel_calls.h"
#include "fuseclient/requests/receive_buffers.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/requests/root_folder.h"
#include "fuseclient/requests/write_hasher.h"
#include "fuseclient/system/mount_options.h"
#include "fuseclient/system/process.h"
#include "fuseclient/system/writing_processes.h"

namespace mendfs::fuse {

/// Called on the loop, from within the session: they only take note.
struct SessionEvents {
  std::function<void()> on_ready;  // the kernel has accepted the mount, and is about to be told so
  std::function<void()> on_ended;  // it sends nothing any more: unmounted
};

/// What a session uses of the world. All of it outlives the session.
struct SessionParts {
  const Loop& loop;
  Readiness& readiness;
  Threads& threads;
  Requests& requests;
  KernelCalls& calls;  // counted there
  RootFolder root;
};

/// Lives until the process ends: the thread that invalidates can wait in the kernel for ever and is not joined.
class Session {
 public:
  /// Mounts and begins to serve. `mountpoint` is absolute.
  static Result<std::unique_ptr<Session>> mount(const std::string& mountpoint, const MountOptions& options,
                                                SessionParts parts, SessionEvents events);
  ~Session() = default;
  Session(const Session&) = delete;

  Invalidator& invalidator() { return *invalidator_; }

  /// The one that `request` came from.
  static Session& of(fuse_req_t request) { return *static_cast<Session*>(fuse_req_userdata(request)); }
  Requests& requests() { return requests_; }
  const RootFolder& root() const { return root_; }
  WriteHasher& hasher() { return hasher_; }
  WritingProcesses& writing() { return writing_; }
  /// Bytes of the request that is being unpacked, to keep.
  Buffer keep(const char* bytes, std::size_t size) { return buffers_.keep(bytes, size); }
  void ready() { events_.on_ready(); }
  /// What follows from the kernel's version of the protocol, and from what it can do (FUSE_CAP_...).
  void agree(unsigned protocol_minor, unsigned capable) {
    is_past_cache_coherent_ = protocol_minor >= kPastCacheCoherent;
    wants_parallel_lookups_ = (capable & FUSE_CAP_PARALLEL_DIROPS) != 0;
  }

  /// Whether the ioctl that a thread sleeps in may change nothing.
  bool is_read_only_for(pid_t thread) const { return is_ioctl_read_only(thread, device_).value_or(began_read_only_); }

  /// A file was opened, or let go, with these flags of open(2).
  void opened(InodeNumber inode, int open_flags) {
    if ((open_flags & O_ACCMODE) != O_RDONLY) writing_.opened(inode);
  }
  void released(InodeNumber inode, int open_flags) {
    if ((open_flags & O_ACCMODE) != O_RDONLY) writing_.released(inode);
  }

  /// How a file is to be opened: whether what is written to it goes past the kernel's page cache, which saves a copy of
  /// the bytes and a question before each write. Not where the descriptor can also read or map the file, which the
  /// cache is for.
  bool writes_past_cache(int open_flags) const {
    return is_past_cache_coherent_ && (open_flags & O_ACCMODE) == O_WRONLY;
  }

 private:
  /// Linux 6.18. Older kernels let others go on reading from pages that such a write has made old.
  static constexpr unsigned kPastCacheCoherent = 45;

  Session(SessionParts parts, SessionEvents events)
      : loop_(parts.loop),
        requests_(parts.requests),
        calls_(parts.calls),
        root_(parts.root),
        hasher_(parts.threads, [this] { return is_more_waiting(); }),
        events_(std::move(events)) {}
  Result<void> begin(Readiness& readiness);
  /// Reads and answers requests as libfuse would, but counts them, and adds the one flag of INIT that it leaves out.
  Result<void> take_over_device();
  static ssize_t answer(int device, iovec* parts, int count, void* session);
  void receive_one();
  bool is_more_waiting() const;

  const Loop& loop_;
  Requests& requests_;
  KernelCalls& calls_;
  const RootFolder root_;
  WriteHasher hasher_;
  WritingProcesses writing_{process_of};
  SessionEvents events_;
  fuse_session* session_ = nullptr;
  ReceiveBuffers buffers_;
  std::unique_ptr<ReadWatch> watch_;
  std::unique_ptr<Invalidator> invalidator_;
  std::string device_;  // as in MountEntry
  bool began_read_only_ = false;
  bool is_past_cache_coherent_ = false;
  bool wants_parallel_lookups_ = false;  // until INIT is answered
};

}  // namespace mendfs::fuse
