// Which threads are about to open something for the second time.
//
// The kernel opens the inode that its cache has under a name. If that name leads elsewhere by now, the answer is
// ESTALE. The kernel then looks up every name of the path anew, and opens what it finds, once (fs/namei.c,
// do_filp_open()). What the second open names was found during the call, or is behind a descriptor (/proc/self/fd): its
// name proves nothing more, and another ESTALE would be the user's. Loop thread only.
#pragma once

#include <sys/types.h>

#include <unordered_set>

#include "base/error.h"

namespace mendfs::fuse {

class SecondOpens {
 public:
  enum class Asked { FirstOpen, SomethingElse };

  /// The thread opens something. Whether that is for the second time.
  bool take(pid_t thread) { return threads_.erase(thread) > 0; }
  /// The thread is refused something. Whatever it is, but for the ESTALE of a first open, it ends the system call.
  void record_refusal(pid_t thread, Asked asked, ErrorCode code) {
    if (asked == Asked::FirstOpen && code == ErrorCode::StaleHandle)
      threads_.insert(thread);
    else
      threads_.erase(thread);
  }

 private:
  std::unordered_set<pid_t> threads_;
};

}  // namespace mendfs::fuse
