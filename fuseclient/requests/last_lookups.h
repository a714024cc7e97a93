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
    // The second attempt has looked up all names itself. If a file has several, it has to succeed now.
    // If the source was refused, the target comes right after it, and a second ESTALE would reach the program.
    const bool follows_refused = known.refused != 0 && last.inode == known.refused && found.parent != known.refused;
    const bool is_first_attempt = known.refused != found.inode && !follows_refused;
    const bool is_twice = is_first_attempt ? follows || found.was_kept_under_other_name : follows && found.has_one_name;
    known.last = std::move(found);
    return is_twice;
  }
  /// The thread is answered ESTALE instead.
  void record_refusal(pid_t thread) {
    Thread& known = thread_of(thread);
    known = {.last = {}, .refused = known.last.inode};
  }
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
    InodeNumber refused = 0;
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
