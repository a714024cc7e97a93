#include "env/job.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace mendfs {
namespace {

constexpr std::size_t kJobReasonsSizeMax = 200;
/// A step that has failed or was left out is tried again after this at the latest, however rare the job is.
constexpr Duration kJobRetryWithin = std::chrono::seconds(16);
/// Each restart of a dataserver makes jobs wait for a shorter time.
constexpr Duration kWaitLoggedAfter = std::chrono::seconds(30);

}  // namespace

void Progress::wait_for(const std::string& reason) {
  if (waits_for.size() < kJobReasonsSizeMax && !waits_for.contains(reason))
    waits_for += (waits_for.empty() ? "" : "; ") + reason;
}

void Progress::add(const Result<bool>& piece) {
  if (piece.ok())
    has_more = has_more || *piece;
  else
    wait_for(piece.error().message);
}

void JobRunner::start(std::function<bool()> is_ready, std::function<bool()> is_read_only) {
  is_ready_ = std::move(is_ready);
  is_read_only_ = std::move(is_read_only);
  for (const auto& [name, job] : jobs_)
    if (!job->options_.is_started_by_owner) job->scope_.spawn(run(*job, Duration()));
}

std::vector<JobStatus> JobRunner::states() const {
  std::vector<JobStatus> all;
  all.reserve(jobs_.size());
  for (const auto& [name, job] : jobs_) {
    const Duration waited = job->waits_for_.empty() ? Duration() : loop_.now() - job->waits_since_;
    all.push_back({name, job->waits_for_, static_cast<std::uint64_t>(waited / std::chrono::seconds(1))});
  }
  return all;
}

Task<void> JobRunner::run(Job& job, Duration delay) {
  const Job::Options& options = job.options_;
  if (delay > Duration::zero()) co_await job.pause(delay);
  for (Duration pause = options.every;;) {
    auto woken = job.woken_.next();
    Result<Progress> step = Progress();
    const bool may_step =
        options.is_started_by_owner || ((options.runs_while_read_only || !is_read_only_()) && is_ready_());
    if (may_step) step = co_await job.step_();
    pause = step.ok() ? step->pause.value_or(options.every) : 2 * pause;
    if (!may_step || !step.ok()) pause = std::min(pause, kJobRetryWithin);
    job.set_waiting(step.ok() ? step->waits_for : step.error().message);
    if (!step.ok() || (!step->waits_for.empty() && pause >= kWaitLoggedAfter)) job.log_waiting();
    if (options.woken_by != nullptr) woken = options.woken_by->next();
    if (step.ok() && step->has_more)
      co_await turn_for_long(loop_);
    else
      (void)co_await woken.until(loop_.now() + pause);
  }
}

Job::Job(JobRunner& runner, Options options, Step step)
    : runner_(runner), options_(std::move(options)), step_(std::move(step)), woken_(runner.loop_) {
  MENDFS_ASSERT(options_.every > Duration::zero() && !runner_.jobs_.contains(options_.name));
  runner_.jobs_[options_.name] = this;
}

Job::~Job() { runner_.jobs_.erase(options_.name); }

void Job::start(Duration delay) {
  MENDFS_ASSERT(options_.is_started_by_owner && scope_.empty());
  scope_.spawn(runner_.run(*this, delay));
}

Task<void> Job::pause(Duration length) {
  auto woken = options_.woken_by != nullptr ? options_.woken_by->next() : woken_.next();
  (void)co_await woken.until(runner_.loop_.now() + length);
}

void Job::set_waiting(std::string reason) {
  const Time now = runner_.loop_.now();
  if (waits_for_.empty()) waits_since_ = now;
  waits_for_ = std::move(reason);
  if (waits_for_.empty()) {
    if (std::exchange(is_wait_logged_, false)) runner_.log_.info("a job waits no more job={}", options_.name);
  } else if (now >= waits_since_ + kWaitLoggedAfter) {
    log_waiting();
  }
}

void Job::log_waiting() {
  if (!std::exchange(is_wait_logged_, true))
    runner_.log_.warn("a job waits job={} reason=\"{}\"", options_.name, waits_for_);
}

}  // namespace mendfs
