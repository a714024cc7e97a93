// Tells the kernel to forget what it keeps of a file or a name.
//
// In threads of their own: these calls wait for what is under way in the kernel (pages being read or written back, a
// directory being changed), whose answers the loop has still to give.
//
// The kernel may be taking in an answer from before, which it will keep: where it does not see by itself that this one
// is outdated, it is told once more a moment later.
#pragma once

#define FUSE_USE_VERSION 312
#include <fuse3/fuse_lowlevel.h>

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "block/types.h"
#include "fuseclient/requests/inode_calls.h"
#include "fuseclient/requests/root_folder.h"
#include <atomic>

namespace mendfs::fuse {

class Invalidator {
 public:
  /// Its threads end with the process. Both it and `session` live until then.
  /// The threads may use `device`, and whatever else `prepare` leaves them: each calls that first.
 Invalidator(fuse_session* session, int device, RootFolder root, const std::function<void()>& prepare) : session_(session), device_(device), root_(root), attributes_(prepare), attributes_again_(prepare), names_(prepare), names_again_(prepare), pages_(prepare) {}
  Invalidator(const Invalidator&) = delete;

  /// Released when the kernel has forgotten.
  using Token = std::shared_ptr<void>;

  /// Any thread; returns at once.
  void forget_attributes(InodeNumber inode, Token token);
  /// What forget_attributes() was asked for this inode has been done when it returns, and nothing is still to come.
  /// That is soon if somebody holds the inode, as whoever is opening it does; the last to let it go would wait for its
  /// pages. Any thread.
  void finish_forgetting(InodeNumber inode);
  /// Any thread; returns at once. `may_be_on_its_way`: the kernel may still take in an answer with the name.
  void forget_name(InodeNumber parent, std::string name, bool may_be_on_its_way, Token token);
  /// Takes the name away at once, also from those who work below it. Otherwise as forget_pages().
  void drop_name(InodeNumber parent, std::string name, std::function<void()> when_done);
  /// Any thread; returns at once. `when_done` is called on a thread of its own.
  void forget_pages(
      InodeNumber inode, std::function<void()> when_done = [] {});
  /// The kernel drops the pages, and takes the file to be at least so long. In order with forget_pages(); size > 0.
  void raise_size(InodeNumber inode, std::uint64_t size);
 /// Whether some forget_pages() is still to end.
 bool is_forgetting_pages() const { return pages_left_ > 0; }

 private:
  /// Makes calls in their order, one at a time, each after one or two times timing::kForgetAgainAfter.
  class Later {
   public:
    explicit Later(const std::function<void()>& prepare);
    void call(InodeNumber inode, std::function<void()> work);
    /// As InodeCalls::take_back().
    bool take_back(InodeNumber inode);

   private:
    void run();
    std::mutex mutex_;
    std::condition_variable changed_;
    struct Call {
      std::uint64_t number = 0;
      InodeNumber inode = 0;
      std::function<void()> work;
    };
    std::deque<Call> queue_;
    std::uint64_t next_ = 0;
    InodeNumber under_way_ = 0;
  };

  /// 0, or -errno.
  int tell_to_forget(InodeNumber inode);

  fuse_session* session_;
  const int device_;
const RootFolder root_;
  InodeCalls attributes_;
  Later attributes_again_;
  InodeCalls names_;  // by the directory that they are in
  Later names_again_;
  InodeCalls pages_;
 std::atomic<int> pages_left_ = 0;
};

}  // namespace mendfs::fuse
