// The pages and attributes that the kernel, or another front end, has cached of files, and the ways to invalidate them.
// Loop thread only.
#pragma once

#include <cstdint>

#include "client/base/types.h"
#include "client/cache/kept_pages.h"
#include "client/cache/meta_cache.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class KernelCache {
 public:
  KernelCache(Loop& loop, const Hooks& hooks, MetaCache& cache) : loop_(loop), hooks_(hooks), cache_(cache) {}

  /// All that is cached of the file may be wrong. It is dropped soon, and the next open keeps nothing.
  void invalidate(InodeNumber inode);
  /// Works like invalidate(), but waits until all is dropped, and the kernel knows that the file has at least `size`
  /// bytes.
  Task<void> invalidate_and_wait(InodeNumber inode, std::uint64_t size);
  /// Only the pages are dropped, soon.
  void drop_pages(InodeNumber inode) { hooks_.invalidate(inode); }
  /// Drops the pages, and waits for that. The kernel first writes back what was changed through mappings.
  Task<void> drop_pages_and_wait(InodeNumber inode);

  // Hooks explains these two.
  void finish_forgetting(InodeNumber inode) { hooks_.finish_forgetting(inode); }
  bool may_miss_cut(InodeNumber inode, std::uint64_t size) const { return hooks_.may_miss_cut(inode, size); }

  KeptPages kept_pages;

 private:
  void invalidate_all_but_pages(InodeNumber inode);

  Loop& loop_;
  const Hooks& hooks_;
  MetaCache& cache_;
};

}  // namespace mendfs::client
