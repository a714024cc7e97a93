// Which lookups may be the second one of a rename that another mount has just done.
//
// For rename(a, b) the kernel looks up a, unless it still has it, and then b. If another mount renames a to b in
// between, both lead to one file. The kernel takes them for two names of it, asks nobody, and reports success
// (fs/namei.c, vfs_rename()). So two mounts would succeed where one may. ESTALE for b makes the kernel begin the rename
// anew, once, and then it finds no a. Pure; loop thread only.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <string>
#include <unordered_map>
#include <utility>

#include "block/types.h"

namespace mendfs::fuse {

class LastLookups {
 public:
  struct Found {
    InodeNumber parent = 0;
    std::string name;
    InodeNumber inode = 0;
    bool has_one_name = false;
    /// The kernel has had another name of it, for which it need not have asked.
    bool was_kept_under_other_name = false;
  };

  /// The thread is about to be told this. Whether it may just have come to the same inode by another name.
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
  /// The rename of the thread gets ESTALE.
  void record_refusal(pid_t thread) { thread_of(thread) = {.last = {}, .is_refused = true}; }
  bool is_second_attempt(pid_t thread) { return thread_of(thread).is_refused; }
  /// The thread has found nothing under a name, or changes one: what it has found before is of no rename any more.
  void forget(pid_t thread) {
    threads_.erase(thread);
    older_.erase(thread);
  }

 private:
  /// Nobody says when a thread has ended. It is forgotten after so many others, at the earliest.
  static constexpr std::size_t kThreadsMax = 4096;
  struct Thread {
    Found last;
    bool is_refused = false;
  };

  Thread& thread_of(pid_t thread) {
    if (threads_.size() >= kThreadsMax) older_ = std::exchange(threads_, {});
    if (auto old = older_.extract(thread)) threads_.insert(std::move(old));
    return threads_[thread];
  }

  std::unordered_map<pid_t, Thread> threads_;
  std::unordered_map<pid_t, Thread> older_;
};

}  // namespace mendfs::fuse
