#include "env/posix/system/detached_threads.h"

#include <cstdint>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

namespace mendfs {

struct DetachedThreads::Shared {
  std::mutex mutex;
  Loop* loop = nullptr;  // null once the owner is gone
  // Only the loop touches these.
  std::map<std::uint64_t, std::function<void()>> waiting;
  std::uint64_t last = 0;
};

DetachedThreads::DetachedThreads(Loop& loop) : shared_(std::make_shared<Shared>()) { shared_->loop = &loop; }

DetachedThreads::~DetachedThreads() {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->loop = nullptr;
  shared_->waiting.clear();
}

void DetachedThreads::run(std::function<void()> job, std::function<void()> done) {
  const std::uint64_t number = ++shared_->last;
  shared_->waiting.emplace(number, std::move(done));
  std::thread([shared = shared_, number, work = std::move(job)] {
    work();
    const std::lock_guard<std::mutex> lock(shared->mutex);
    if (shared->loop == nullptr) return;
    shared->loop->post_from_thread([shared, number] {
      if (const auto found = shared->waiting.extract(number)) found.mapped()();
    });
  }).detach();
}

}  // namespace mendfs
