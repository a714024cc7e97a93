#include "client/cache/kernel_cache.h"

#include "env/future.h"

namespace mendfs::client {

void KernelCache::invalidate_all_but_pages(InodeNumber inode) {
  kept_pages.forget(inode);
  cache_.forget_given(inode);
}

void KernelCache::invalidate(InodeNumber inode) {
  invalidate_all_but_pages(inode);
  drop_pages(inode);
}

Task<void> KernelCache::invalidate_and_wait(InodeNumber inode, std::uint64_t size) {
  invalidate_all_but_pages(inode);
  finish_forgetting(inode);
  // read(2) asks for the size when it meets the end; copy_file_range(2), sendfile(2) and mapped pages do not.
  if (size > 0) hooks_.raise_size(inode, size);
  co_await drop_pages_and_wait(inode);
}

Task<void> KernelCache::drop_pages_and_wait(InodeNumber inode) {
  auto [promise, future] = make_promise<Unit>(loop_);
  hooks_.forget_pages(inode, [done = promise] { done.set({}); });
  (void)co_await future;
}

}  // namespace mendfs::client
