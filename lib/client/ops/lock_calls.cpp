#include "client/ops/lock_calls.h"

#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::client {

namespace {

/// Others wait for their turn to ask: requests that release locks need connections, too.
constexpr int kLongQuestionsMax = 32;

}  // namespace

/// Takes up a connection to the metaserver while it lives.
class LockCalls::LongQuestion {
 public:
  explicit LongQuestion(LockCalls& calls) : calls_(calls) { ++calls_.long_questions_; }
  LongQuestion(const LongQuestion&) = delete;
  LongQuestion& operator=(const LongQuestion&) = delete;
  ~LongQuestion() {
    --calls_.long_questions_;
    calls_.long_question_ended_.notify_all();
  }

 private:
  LockCalls& calls_;
};

Task<LockCalls::News> LockCalls::wait(protocol::AwaitLockRequest question, std::function<bool()> is_over) {
  while (!is_over()) {
    if (long_questions_ == kLongQuestionsMax) {
      auto ended = long_question_ended_.next();
      (void)co_await ended;
      continue;
    }
    const LongQuestion place(*this);
    protocol::AwaitLockRequest message = question;
    const auto answer = co_await meta_.try_call(std::move(message), loop_.now() + timing::kMetaCallTimeout);
    // The next attempt to take the lock waits until the metaserver is back.
    if (!answer) co_return News::Free;
    if (answer->reply.news != News::StillTaken) co_return answer->reply.news;
  }
  co_return News::StillTaken;
}

Task<void> LockCalls::end_wait(std::uint64_t number) {
  long_question_ended_.notify_all();
  protocol::EndWaitRequest request;
  request.wait = number;
  (void)co_await meta_.call(std::move(request));
}

void LockCalls::claim_all() {
  is_claimed_ = false;
  if (!std::exchange(is_claiming_, true)) scope_.spawn(claim());
}

Task<void> LockCalls::claim() {
  while (!is_claimed_) {
    const SessionId session = meta_.session();
    const std::uint64_t epoch = meta_.epoch();
    // Nobody gets a lock or truncates a file before this claim. Whoever does must find the sizes that this mount left.
    co_await reporter_.report_again(loop_.now() + timing::kMetaCallTimeout);
    protocol::ClaimLocksRequest request;
    request.files = table_.all_locks();
    const auto answer = co_await meta_.call(std::move(request));
    // The metaserver has restarted again, or the session was lost.
    if (session != meta_.session() || epoch != meta_.epoch()) continue;
    if (!answer) {
      co_await sleep_for(loop_, timing::kRetryBackoffMax);
      continue;
    }
    claimed_at_ = answer->change;
    is_claimed_ = true;
  }
  is_claiming_ = false;
  claimed_.notify_all();
}

}  // namespace mendfs::client
