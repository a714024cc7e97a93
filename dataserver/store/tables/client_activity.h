// ClientActivity: whether clients are being served, and how long background work then pauses between two of its steps.
// One loop thread only.
#pragma once

#include <chrono>

#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::store {

enum class BackgroundWork {
  Rebuild,     // a step fetches one page of a listing
  Compaction,  // a step moves records, and the next small write then waits until these are durable too
};

class ClientActivity {
 public:
  explicit ClientActivity(Loop& loop) : loop_(loop) {}

  /// A client, or a server on behalf of one, asks for something at this moment.
  void record() { last_served_ = loop_.now(); }

  bool is_serving() const { return loop_.now() < last_served_ + std::chrono::milliseconds(100); }

  /// Zero while nobody is being served.
  Duration pause_of(BackgroundWork work) const {
    using namespace std::chrono_literals;
    if (!is_serving()) return {};
    switch (work) {
      case BackgroundWork::Rebuild:
        return 10ms;
      case BackgroundWork::Compaction:
        return 200ms;
    }
    return {};
  }
  /// Pauses, if anybody is being served.
  Task<void> make_way(BackgroundWork work) {
    const Duration pause = pause_of(work);
    if (pause > Duration{}) co_await sleep_for(loop_, pause);
  }

 private:
  Loop& loop_;
  Time last_served_ = Time::min();
};

}  // namespace mendfs::store
