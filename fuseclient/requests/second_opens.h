// Which threads are about to open something for the second time.
//
// The kernel opens the inode that its cache has under a name. If that name leads elsewhere by now, the answer is
// ESTALE. The kernel then looks up every name of the path anew, and opens what it finds, once (fs/namei.c,
// do_filp_open()). What the second open names was found during the call, or is behind a descriptor (/proc/self/fd): its
// name proves nothing more, and another ESTALE would be the user's. Loop thread only.
#pragma once

#include <sys/types.h>

#include <unordered_set>
#include <vector>

#include "base/error.h"
#include "fuseclient/requests/retry_notes.h"

namespace mendfs::fuse {

class SecondOpens {
 public:
  enum class Asked { FirstOpen, SomethingElse };

  /// Shares this knowledge with earlier and later workers.
  Result<void> attach(client::Ledger& ledger) {
    MENDFS_TRY(const std::vector<pid_t> inherited, notes_.attach(ledger));
    threads_.insert(inherited.begin(), inherited.end());
    return {};
  }

  /// The thread opens something. Whether that is for the second time. The note stays in the ledger until the open is
  /// answered, since the kernel would send it to the next worker again.
  bool take(pid_t thread) { return threads_.erase(thread) > 0; }
  void record_success(pid_t thread) {
    if (!threads_.contains(thread)) notes_.remove(thread);
  }
  /// The thread is refused something. That ends the system call, except for the ESTALE of a first open, and for an ACL
  /// that the kernel's permission check does not find.
  void record_refusal(pid_t thread, Asked asked, ErrorCode code) {
    if (asked == Asked::FirstOpen && code == ErrorCode::StaleHandle) {
      threads_.insert(thread);
      notes_.add(thread);
    } else if (code != ErrorCode::NoAttribute) {
      threads_.erase(thread);
      notes_.remove(thread);
    }
  }

 private:
  std::unordered_set<pid_t> threads_;
  RetryNotes notes_{RetryNotes::Call::Open};
};

}  // namespace mendfs::fuse
