#include "fuseclient/requests/invalidator.h"

#include <linux/fuse.h>
#include <sys/uio.h>

#include <array>
#include <cerrno>
#include <thread>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::fuse {
namespace {

/// libfuse asks how until 3.15, and not since.
template <class... How>
int expire(int (*notify)(fuse_session*, fuse_ino_t, const char*, std::size_t, How...), fuse_session* session,
           InodeNumber parent, const std::string& name) {
  return notify(session, parent, name.c_str(), name.size(), static_cast<How>(FUSE_LL_EXPIRE_ONLY)...);
}

/// FUSE has no message for a new size, but the kernel moves the end of a file before it takes bytes that are stored
/// there (fs/fuse, fuse_notify_store()). This byte has no address: the call fails with EFAULT, and no page changes.
/// Not through libfuse, which would print the error.
void store_last_byte_in_vain(int device, InodeNumber inode, std::uint64_t size) {
  fuse_notify_store_out store{.nodeid = inode, .offset = size - 1, .size = 1, .padding = 0};
  fuse_out_header header{.len = sizeof(fuse_out_header) + sizeof store + 1, .error = FUSE_NOTIFY_STORE, .unique = 0};
  const std::array<iovec, 3> parts{{{&header, sizeof header}, {&store, sizeof store}, {nullptr, 1}}};
  [[maybe_unused]] const ssize_t refused = ::writev(device, parts.data(), static_cast<int>(parts.size()));
}

}  // namespace

Invalidator::Later::Later(const std::function<void()>& prepare) {
  std::thread([this, prepare] {
    prepare();
    run();
  }).detach();
}

void Invalidator::Later::call(InodeNumber inode, std::function<void()> work) {
  const std::lock_guard lock(mutex_);
  queue_.push_back({next_++, inode, std::move(work)});
  changed_.notify_all();
}

bool Invalidator::Later::take_back(InodeNumber inode) {
  std::unique_lock lock(mutex_);
  const bool had_some = std::erase_if(queue_, [inode](const Call& call) { return call.inode == inode; }) > 0;
  changed_.wait(lock, [&] { return under_way_ != inode; });
  return had_some;
}

void Invalidator::Later::run() {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return !queue_.empty(); });
    // What is asked for during the delay waits for the next one.
    const std::uint64_t end = next_;
    changed_.wait_for(lock, timing::kForgetAgainAfter, [] { return false; });
    while (!queue_.empty() && queue_.front().number < end) {
      const Call next = std::move(queue_.front());
      queue_.pop_front();
      under_way_ = next.inode;
      lock.unlock();
      next.work();
      lock.lock();
      under_way_ = 0;
      changed_.notify_all();
    }
  }
}

void Invalidator::forget_attributes(InodeNumber inode, Token token) {
  attributes_.call(inode, [this, inode, token = std::move(token)] {
    // Of an inode that it knows the kernel ignores what answers on their way say, unless to SETATTR and LINK, which it
    // never keeps. One that it does not know may be about to be made by such an answer.
    if (tell_to_forget(inode) == -ENOENT)
      attributes_again_.call(inode, [this, inode, token] { tell_to_forget(inode); });
  });
}

void Invalidator::finish_forgetting(InodeNumber inode) {
  const bool was_to_come = attributes_.take_back(inode);
  if (attributes_again_.take_back(inode) || was_to_come) tell_to_forget(inode);
}

int Invalidator::tell_to_forget(InodeNumber inode) {
  // A negative offset: no pages.
  return fuse_lowlevel_notify_inval_inode(session_, root_.swapped(inode), -1, 0);
}

void Invalidator::forget_name(InodeNumber parent, std::string name, bool may_be_on_its_way, Token token) {
  const auto forget = [this, node = root_.swapped(parent), name = std::move(name)] {
    // Looked up again when next used; kernels before 6.2 cannot but take it away at once. Both fail when the kernel
    // does not know the name, which is as good.
    const int expired = expire(fuse_lowlevel_notify_expire_entry, session_, node, name);
    if (expired == -ENOSYS) fuse_lowlevel_notify_inval_entry(session_, node, name.c_str(), name.size());
  };
  names_.call(parent, [forget, token] { forget(); });
  if (!may_be_on_its_way) token.reset();
  names_again_.call(
      parent, [this, parent, forget, token = std::move(token)] { names_.call(parent, [forget, token] { forget(); }); });
}

void Invalidator::drop_name(InodeNumber parent, std::string name, std::function<void()> when_done) {
  names_.call(parent, [this, node = root_.swapped(parent), name = std::move(name), when_done = std::move(when_done)] {
    fuse_lowlevel_notify_inval_entry(session_, node, name.c_str(), name.size());
    when_done();
  });
}

void Invalidator::forget_pages(InodeNumber inode, std::function<void()> when_done) {
  ++pages_left_;
  pages_.call(inode, [this, inode, when_done = std::move(when_done)] {
    // Offset 0 and length 0: all pages.
    fuse_lowlevel_notify_inval_inode(session_, root_.swapped(inode), 0, 0);
    --pages_left_;
    when_done();
  });
}

void Invalidator::raise_size(InodeNumber inode, std::uint64_t size) {
  pages_.call(inode, [this, inode, size] {
    // First: the page in which the file had ended would show zeros.
    fuse_lowlevel_notify_inval_inode(session_, inode, 0, 0);
    store_last_byte_in_vain(device_, inode, size);
  });
}

}  // namespace mendfs::fuse
