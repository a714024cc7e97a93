// For calls that may wait for ever, such as a read of a pipe. Each has a thread of its own, and nobody waits for it.
#pragma once

#include <functional>
#include <memory>

#include "env/loop.h"
#include "env/threads.h"

namespace mendfs {

class DetachedThreads final : public Threads {
 public:
  explicit DetachedThreads(Loop& loop);
  DetachedThreads(const DetachedThreads&) = delete;
  DetachedThreads& operator=(const DetachedThreads&) = delete;
  /// Jobs go on, so they must own all that they use. No `done` is called afterwards.
  ~DetachedThreads() override;

  void run(std::function<void()> job, std::function<void()> done) override;

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
};

}  // namespace mendfs
