#include "metaserver/commit/job.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kJobReasonsSizeMax = 200;
/// A step that has failed or was left out is tried again after this at the latest, however rare the job is.
constexpr Duration kJobRetryWithin = std::chrono::seconds(16);
/// Each restart of a dataserver makes jobs wait for a shorter time.
constexpr Duration kWaitLoggedAfter = std::chrono::seconds(30);

}  // namespace

void Progress::add(const Result<bool>& piece) {
  if (piece.ok()) {
    has_more = has_more || *piece;
    return;
  }
  const std::string& reason = piece.error().message;
  if (waits_for.size() < kJobReasonsSizeMax && !waits_for.contains(reason))
    waits_for += (waits_for.empty() ? "" : "; ") + reason;
}

JobRunner::JobRunner(Env& env, const ReadOnlyMode& read_only, std::function<bool()> is_ready)
    : env_(env), read_only_(read_only), is_ready_(std::move(is_ready)) {}

void JobRunner::start() {
  for (const auto& entry : jobs_) entry.second->scope_.spawn(run(*entry.second));
}

std::vector<answers::JobStatus> JobRunner::states() const {
  std::vector<answers::JobStatus> all;
  all.reserve(jobs_.size());
  for (const auto& [name, job] : jobs_) {
    const Duration waited = job->waits_for_.empty() ? Duration() : env_.loop.now() - job->waits_since_;
    all.push_back({name, job->waits_for_, static_cast<std::uint64_t>(waited / std::chrono::seconds(1))});
  }
  return all;
}

Task<void> JobRunner::run(Job& job) {
  const Duration every = job.options_.every;
  for (Duration pause = every;;) {
    auto woken = job.woken_.next();
    Result<Progress> step = Progress();
    const bool may_step = (!read_only_.is_on() || job.options_.runs_while_read_only) && is_ready_();
    if (may_step) step = co_await job.step_();
    job.set_waiting(step.ok() ? step->waits_for : step.error().message);
    if (!step.ok()) job.log_waiting();
    pause = step.ok() ? every : 2 * pause;
    if (!may_step || !step.ok()) pause = std::min(pause, kJobRetryWithin);
    if (step.ok() && step->has_more)
      co_await turn_for_long(env_.loop);
    else
      (void)co_await woken.until(env_.loop.now() + pause);
  }
}

Job::Job(JobRunner& runner, Options options, Step step)
    : runner_(runner), options_(std::move(options)), step_(std::move(step)), woken_(runner.env_.loop) {
  MENDFS_ASSERT(options_.every > Duration::zero() && !runner_.jobs_.contains(options_.name));
  runner_.jobs_[options_.name] = this;
}

Job::~Job() { runner_.jobs_.erase(options_.name); }

Task<void> Job::pause(Duration length) {
  auto woken = woken_.next();
  (void)co_await woken.until(runner_.env_.loop.now() + length);
}

void Job::set_waiting(std::string reason) {
  const Time now = runner_.env_.loop.now();
  if (waits_for_.empty()) waits_since_ = now;
  waits_for_ = std::move(reason);
  if (waits_for_.empty()) {
    if (std::exchange(is_wait_logged_, false)) runner_.env_.log.info("a job waits no more job={}", options_.name);
  } else if (now >= waits_since_ + kWaitLoggedAfter) {
    log_waiting();
  }
}

void Job::log_waiting() {
  if (!std::exchange(is_wait_logged_, true))
    runner_.env_.log.warn("a job waits job={} reason=\"{}\"", options_.name, waits_for_);
}

}  // namespace mendfs::metaserver
