// BlockMutex: lets coroutines that change the same blocks past one at a time, in the order in which they came. Those
// that share no block do not wait for each other.
//
//   const BlockMutex::Lock lock = co_await blocks_.lock(inode, std::move(parts));     // until `lock` ends
//
// One loop thread only.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "dataserver/replication/base/order_queue.h"
#include "env/future.h"
#include "env/task.h"

namespace mendfs::replication {

class BlockMutex {
 public:
  explicit BlockMutex(Loop& loop) : loop_(loop) {}
  BlockMutex(const BlockMutex&) = delete;
  BlockMutex& operator=(const BlockMutex&) = delete;

  class [[nodiscard]] Lock {
   public:
    Lock(Lock&& other) noexcept : mutex_(std::exchange(other.mutex_, nullptr)), ticket_(other.ticket_) {}
    Lock& operator=(Lock&&) = delete;
    ~Lock() {
      if (mutex_ != nullptr) mutex_->leave(ticket_);
    }

   private:
    friend class BlockMutex;
    Lock(BlockMutex* mutex, OrderQueue::Ticket ticket) : mutex_(mutex), ticket_(ticket) {}
    BlockMutex* mutex_;
    OrderQueue::Ticket ticket_;
  };

  Task<Lock> lock(InodeNumber inode, std::vector<BlockRun> parts) {
    Lock lock(this, order_.enter(inode, std::move(parts)));
    if (!order_.is_ready(lock.ticket_)) {
      auto pair = make_promise<Unit>(loop_);
      waiting_.emplace(lock.ticket_, std::move(pair.first));
      (void)co_await pair.second;
    }
    co_return lock;
  }

 private:
  void leave(OrderQueue::Ticket ticket) {
    waiting_.erase(ticket);
    for (const OrderQueue::Ticket next : order_.leave(ticket)) {
      const auto waiting = waiting_.find(next);
      if (waiting != waiting_.end()) waiting->second.set({});
    }
  }

  Loop& loop_;
  OrderQueue order_;
  std::map<OrderQueue::Ticket, Promise<Unit>> waiting_;
};

}  // namespace mendfs::replication
