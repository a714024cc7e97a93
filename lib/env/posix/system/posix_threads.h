// Threads over a ThreadPool.
#pragma once

#include "env/posix/system/thread_pool.h"
#include "env/threads.h"

namespace mendfs {

class PosixThreads final : public Threads {
 public:
  /// One for each core but the loop's, within bounds.
  static int default_count();

  explicit PosixThreads(Loop& loop, int count = default_count());
  void run(std::function<void()> job, std::function<void()> done) override;

 private:
  Loop& loop_;
  ThreadPool pool_;
};

}  // namespace mendfs
