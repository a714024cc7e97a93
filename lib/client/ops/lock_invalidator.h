// Whoever takes a lock finds nothing cached of what others have changed in the file. Whoever loses one cannot go on as
// if they had it. Loop thread only.
#pragma once

#include "client/cache/kernel_cache.h"
#include "client/cache/meta_cache.h"
#include "client/ops/handles.h"
#include "client/ops/lock_table.h"
#include "client/state/inodes.h"
#include "env/task.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class LockInvalidator {
 public:
  LockInvalidator(MetaCache& cache, KernelCache& kernel, Inodes& inodes, Handles& handles)
      : cache_(cache), kernel_(kernel), inodes_(inodes), handles_(handles) {}

  /// A lock was granted on a file that others have changed. Ends when nothing is cached of it any more.
  Task<void> invalidate(Locked locked, protocol::Attributes attributes, Change as_of);
  /// Invalidates without waiting, when the right to append was granted. The kernel holds the page to which it appends,
  /// so nobody can wait for it to be dropped. The next lock does.
  void invalidate_for_append(const protocol::Attributes& attributes, const Change& as_of);
  /// The owner has lost a lock: the handles through which it was taken answer Io from now on.
  void revoke(const LockedFile& file, const protocol::LockOwner& owner);

 private:
  File learn(const protocol::Attributes& attributes, const Change& as_of);

  MetaCache& cache_;
  KernelCache& kernel_;
  Inodes& inodes_;
  Handles& handles_;
};

}  // namespace mendfs::client
