// InodeCalls: makes calls that may wait for long, in threads of its own. Those for one inode are made in their order,
// one at a time; one that waits holds up no other inode's.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "block/types.h"

namespace mendfs::fuse {

class InodeCalls {
 public:
  /// So many inodes' calls can wait at the same time; beyond it, those of others do too.
  static constexpr std::size_t kThreadsMax = 8;

  /// Each thread calls `prepare` first.
  explicit InodeCalls(std::function<void()> prepare = [] {});
  /// Does not wait for what is under way; nothing else is begun.
  ~InodeCalls();
  InodeCalls(const InodeCalls&) = delete;
  InodeCalls& operator=(const InodeCalls&) = delete;

  /// Any thread; returns at once.
  void call(InodeNumber inode, std::function<void()> work);
  /// Nothing that was asked for this inode is still to come. Whether something was. Any thread but those that call.
  bool take_back(InodeNumber inode);

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;  // with the threads
};

}  // namespace mendfs::fuse
