// What this mount asks the metaserver about locks. After a restart of the metaserver, and in a new session, it first
// claims all that the mount has; until then no answer about a lock is believed. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "client/ops/lock_table.h"
#include "client/session/meta_client.h"
#include "client/write/reporter.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"
#include "protocol/meta/locks.h"

namespace mendfs::client {

class LockCalls {
 public:
  using News = protocol::AwaitLockRequest::News;

  LockCalls(Loop& loop, MetaClient& meta, Reporter& reporter, LockTable& table)
      : loop_(loop), meta_(meta), reporter_(reporter), table_(table), claimed_(loop), long_question_ended_(loop) {}

  /// Has a lock changed, and knows that the change stands.
  template <class Request>
  Task<Result<Answered<Request>>> change(Request request);

  /// Waits until it is worth trying to take the lock again, or `is_over` says that nobody wants it any more. Each wait
  /// has a number of its own.
  Task<News> wait(protocol::AwaitLockRequest question, std::function<bool()> is_over);
  /// `is_over` has changed.
  Task<void> end_wait(std::uint64_t number);

  /// The metaserver may not know which locks this mount has.
  void claim_all();

 private:
  class LongQuestion;
  Task<void> claim();

  Loop& loop_;
  MetaClient& meta_;
  Reporter& reporter_;
  LockTable& table_;
  bool is_claimed_ = true;
  Change claimed_at_;  // the log entry in which that was said last
  bool is_claiming_ = false;
  Signal claimed_;
  int long_questions_ = 0;  // under way
  Signal long_question_ended_;
  Scope scope_;
};

template <class Request>
Task<Result<Answered<Request>>> LockCalls::change(Request request) {
  for (;;) {
    Request message = request;
    auto answer = co_await meta_.call(std::move(message), request.inode);
    while (!is_claimed_) {
      auto claimed = claimed_.next();
      (void)co_await claimed;
    }
    // It was done before this mount said which locks it has, and undone by that.
    const bool is_undone = answer && answer->change.index != 0 && answer->change < claimed_at_;
    if (!is_undone) co_return answer;
  }
}

}  // namespace mendfs::client
