#include "fuseclient/requests/inode_calls.h"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>
#include <unordered_map>
#include <utility>

namespace mendfs::fuse {

struct InodeCalls::Shared : std::enable_shared_from_this<Shared> {
  struct Calls {
    std::deque<std::function<void()>> waiting;
    bool is_under_way = false;  // the one before them
  };

  void begin_thread();
  void see_to_turn();
  void run();

  std::function<void()> prepare;
  std::mutex mutex;  // for all that follows
  std::condition_variable has_turn;
  std::condition_variable has_ended;              // a call
  std::unordered_map<InodeNumber, Calls> inodes;  // of which a call is waiting or under way
  std::deque<InodeNumber> turn;                   // those of them that have none under way
  std::size_t thread_count = 0;
  std::size_t idle_count = 0;
  bool is_ending = false;
};

InodeCalls::InodeCalls(std::function<void()> prepare) : shared_(std::make_shared<Shared>()) {
  shared_->prepare = std::move(prepare);
  const std::lock_guard lock(shared_->mutex);
  shared_->begin_thread();
}

InodeCalls::~InodeCalls() {
  const std::lock_guard lock(shared_->mutex);
  shared_->is_ending = true;
  shared_->has_turn.notify_all();
}

void InodeCalls::call(InodeNumber inode, std::function<void()> work) {
  const std::lock_guard lock(shared_->mutex);
  const auto [calls, is_first] = shared_->inodes.try_emplace(inode);
  calls->second.waiting.push_back(std::move(work));
  if (!is_first) return;
  shared_->turn.push_back(inode);
  shared_->see_to_turn();
}

bool InodeCalls::take_back(InodeNumber inode) {
  std::unique_lock lock(shared_->mutex);
  const auto calls = shared_->inodes.find(inode);
  if (calls == shared_->inodes.end()) return false;
  const bool had_some = !calls->second.waiting.empty();
  calls->second.waiting.clear();
  if (!calls->second.is_under_way) {
    std::erase(shared_->turn, inode);
    shared_->inodes.erase(calls);
    return had_some;
  }
  shared_->has_ended.wait(lock, [&] {
    const auto now = shared_->inodes.find(inode);
    return now == shared_->inodes.end() || !now->second.is_under_way;
  });
  return had_some;
}

void InodeCalls::Shared::begin_thread() {
  std::thread([self = shared_from_this()] { self->run(); }).detach();
  ++thread_count;
}

/// Has a thread that is free take what is first in `turn`, or a new one: those that are busy may be so for long.
void InodeCalls::Shared::see_to_turn() {
  if (idle_count > 0) return has_turn.notify_one();
  if (thread_count == kThreadsMax) return;
  try {
    begin_thread();
  } catch (const std::system_error&) {
    // The system gives no more threads: those that there are come to it later.
  }
}

void InodeCalls::Shared::run() {
  prepare();
  std::unique_lock lock(mutex);
  while (true) {
    ++idle_count;
    has_turn.wait(lock, [this] { return is_ending || !turn.empty(); });
    --idle_count;
    if (is_ending) return;
    const InodeNumber inode = turn.front();
    turn.pop_front();
    if (!turn.empty()) see_to_turn();
    Calls& calls = inodes.at(inode);
    std::function<void()> work = std::move(calls.waiting.front());
    calls.waiting.pop_front();
    calls.is_under_way = true;
    lock.unlock();
    work();
    work = nullptr;
    lock.lock();
    calls.is_under_way = false;
    if (calls.waiting.empty())
      inodes.erase(inode);
    else
      turn.push_back(inode);
    has_ended.notify_all();
  }
}

}  // namespace mendfs::fuse
