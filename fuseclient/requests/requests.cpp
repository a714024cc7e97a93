#include "fuseclient/requests/requests.h"

#include <chrono>

#include "fuseclient/system/process.h"
#include "protocol/common/timing.h"

namespace mendfs::fuse {
namespace {

/// Refusals of POSIX are the caller's business; the rest is worth a line for whoever keeps the mount.
bool is_worth_a_line(ErrorCode code) {
  return code == ErrorCode::Io || code == ErrorCode::NoSpace || static_cast<int>(code) >= 64;
}

}  // namespace

Requests::Requests(Loop& loop, Logger& log, client::Filesystem& filesystem)
    : loop_(loop), log_(log), filesystem_(filesystem) {
  look_after_old();
}

Requests::~Requests() { loop_.cancel(look_timer_); }

Requests::Registration::Registration(Requests* requests, const Origin& origin) : requests_(requests), id_(origin.id) {
  Waiting waiting{.interrupt = std::make_shared<client::Interrupt>(requests->loop_),
                  .thread = origin.thread,
                  .is_interruptible = origin.manner.is_interruptible,
                  .since = requests->loop_.now()};
  requests->waiting_.emplace(id_, std::move(waiting));
  if (origin.is_signaled) requests->handle_signal(id_);
}

Requests::Origin Requests::origin_of(fuse_req_t request, Manner manner) {
  Origin origin{.id = next_id_++, .thread = fuse_req_ctx(request)->pid, .manner = manner};
  // libfuse may run the callback while the request is being answered, so it gets a number, never a pointer.
  fuse_req_interrupt_func(request, &Requests::on_signal, reinterpret_cast<void*>(origin.id));
  origin.is_signaled = fuse_req_interrupted(request) != 0;
  return origin;
}

Task<SystemCall> Requests::call_of(pid_t thread) {
  constexpr auto kAskEvery = std::chrono::microseconds(200);
  for (const Time end = loop_.now() + kRunsWithin; loop_.now() < end;) {
    const SystemCall call = system_call_of(thread);
    if (call != SystemCall::NotYet) co_return call;
    co_await sleep_for(loop_, kAskEvery);
  }
  co_return SystemCall::Other;
}

protocol::Actor Requests::actor_of(fuse_req_t request) {
  const fuse_ctx& caller = *fuse_req_ctx(request);
  if (std::exchange(last_thread_, caller.pid) != caller.pid) last_process_ = process_of(caller.pid).value_or(0);
  return {caller.uid, static_cast<std::uint32_t>(last_process_)};
}

void Requests::on_signal(fuse_req_t request, void* id) {
  // Later: libfuse holds a lock of the request's.
  Requests& self = of(request);
  self.loop_.post([&self, id] { self.handle_signal(reinterpret_cast<std::uint64_t>(id)); });
}

void Requests::handle_signal(std::uint64_t id) {
  const auto entry = waiting_.find(id);
  if (entry == waiting_.end()) return;
  Waiting& waiting = entry->second;
  if (waiting.is_interruptible)
    waiting.interrupt->interrupt();
  else
    abandon_if_nobody_waits(&waiting);
}

void Requests::abandon_if_nobody_waits(Waiting* waiting) {
  if (waiting->is_abandoned || waiting->thread <= 0) return;
  const ProcessState state = process_state(waiting->thread);
  if (state == ProcessState::Alive) return;
  if (state == ProcessState::Leaving && loop_.now() - waiting->since < timing::kExitWaitMax) return;
  waiting->is_abandoned = true;
  waiting->interrupt->interrupt();
}

/// The kernel tells of the first signal of a request only, and a later one may kill the process.
void Requests::look_after_old() {
  const Time now = loop_.now();
  for (auto& [id, waiting] : waiting_) {
    if (now - waiting.since < timing::kCallerLookEvery) break;
    abandon_if_nobody_waits(&waiting);
  }
  look_timer_ = loop_.call_at(now + timing::kCallerLookEvery, [this] { look_after_old(); });
}

void Requests::interrupt_all() {
  for (auto& [id, waiting] : waiting_)
    if (waiting.is_interruptible) waiting.interrupt->interrupt();
}

void Requests::close() {
  closed_ = true;
  loop_.cancel(look_timer_);
  for (auto& [id, waiting] : waiting_) {
    waiting.is_abandoned = true;
    waiting.interrupt->interrupt();
  }
}

Error Requests::translate(const Error& error, const Manner& manner, bool is_abandoned) const {
  // After any other error for a name that it has cached, the kernel drops the name and detaches all mounts on and below
  // it (fs/fuse/dir.c, fuse_dentry_revalidate()). When the mount is ending, live processes must not see EINTR.
  if (manner.is_lookup && !closed_) return error;
  // The kernel may have asked for a page that others wait for too: for them EINTR would mean nothing.
  if (is_abandoned && error.code == ErrorCode::Interrupted) return {ErrorCode::Io, "nobody waits for it any more"};
  if (error.code == ErrorCode::Exists && manner.on_exists == OnExists::LookAgain)
    return {ErrorCode::StaleHandle, error.message};
  return error;
}

void Requests::refuse(fuse_req_t request, const Error& error) {
  if (is_worth_a_line(error.code)) {
    log_.warn("request failed error={} reason=\"{}\"", to_string(error.code), error.message);
  }
  fuse_reply_err(request, to_errno(error.code));
}

}  // namespace mendfs::fuse
