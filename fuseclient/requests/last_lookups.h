// Finds out which lookups may be the second one of a rename that another mount has just done.
//
// For rename(a, b) the kernel looks up a, unless it still has it, and then b. If another mount renames a to b in
// between, both lead to one file. The kernel takes them for two names of it, asks nobody, and reports success
// (fs/namei.c, vfs_rename()). So two mounts would succeed where one may. ESTALE for b makes the kernel begin the rename
// anew, once, and then it finds no a. Loop thread only.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "block/types.h"
#include "fuseclient/requests/retry_notes.h"

namespace mendfs::fuse {

class LastLookups {
 public:
  struct Found {
    InodeNumber parent = 0;
    std::string name;
    InodeNumber inode = 0;
    bool has_one_name = false;
    /// The kernel had cached another name of the inode, and may have used that without a lookup.
    bool was_kept_under_other_name = false;
  };

  /// Shares with earlier and later workers which renames are in their second attempt.
  Result<void> attach(client::Ledger& ledger) {
    MENDFS_TRY(const std::vector<pid_t> inherited, notes_.attach(ledger));
    for (const pid_t thread : inherited) thread_of(thread).is_refused = true;
    return {};
  }

  /// Notes what the thread is about to be told. Returns whether it may just have come to the same inode by another
  /// name.
  bool is_found_twice(pid_t thread, Found found) {
    Thread& known = thread_of(thread);
    const Found& last = known.last;
    const bool follows = last.inode == found.inode && (last.parent != found.parent || last.name != found.name);
    // The second attempt looks up all names itself, and its ESTALE would reach the program. If a file has several
    // names, it has to succeed now.
    const bool is_twice = known.is_refused ? follows && found.has_one_name : follows || found.was_kept_under_other_name;
    known.last = std::move(found);
    return is_twice;
  }
  /// Notes that the rename of the thread gets ESTALE.
  void record_refusal(pid_t thread) {
    thread_of(thread) = {.last = {}, .is_refused = true};
    notes_.add(thread);
  }
  bool is_second_attempt(pid_t thread) { return thread_of(thread).is_refused; }
  /// Call it when the thread finds nothing under a name, or changes a name. Its earlier lookups then belong to no
  /// rename.
  void forget(pid_t thread) {
    threads_.erase(thread);
    older_.erase(thread);
    notes_.remove(thread);
  }

 private:
  /// Nobody says when a thread has ended. It is forgotten after this many other threads, at the earliest.
  static constexpr std::size_t kThreadsMax = 4096;
  struct Thread {
    Found last;
    bool is_refused = false;
  };

  Thread& thread_of(pid_t thread) {
    if (threads_.size() >= kThreadsMax) {
      for (const auto& [forgotten, state] : older_) notes_.remove(forgotten);
      older_ = std::exchange(threads_, {});
    }
    if (auto old = older_.extract(thread)) threads_.insert(std::move(old));
    return threads_[thread];
  }

  std::unordered_map<pid_t, Thread> threads_;
  std::unordered_map<pid_t, Thread> older_;
  RetryNotes notes_{RetryNotes::Call::Rename};
};

}  // namespace mendfs::fuse
