// Work in the background. A job only says how to do one step. The runner calls that step again and again, pauses in
// between, backs off after errors, and logs. It knows since when and why each job waits, which the program's metrics
// show, and for the leader also `mend status`. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/job_status.h"
#include "base/logger.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs {

/// What a step has come to. A job may have more to do while other work of it waits.
struct Progress {
  /// The next step follows without a pause.
  bool has_more = false;
  /// Says to an operator why work that is due cannot be done, as in "dataserver 2 does not answer". It names no file.
  std::string waits_for = {};
  /// Replaces the job's usual pause after this step.
  std::optional<Duration> pause = {};

  /// Adds a reason to `waits_for`, which keeps a few different ones.
  void wait_for(const std::string& reason);
  /// Takes in one piece of the step: whether there is more of it, or why it waits.
  void add(const Result<bool>& piece);
};

class Job;

class JobRunner {
 public:
  JobRunner(Loop& loop, Logger& log) : loop_(loop), log_(log) {}

  /// Starts the jobs that their owners do not start. Their steps begin only while `is_ready` says that there is a
  /// filesystem to work on. Call it once.
  void start(std::function<bool()> is_ready, std::function<bool()> is_read_only);
  /// Lists all jobs in the order of their names.
  std::vector<JobStatus> states() const;

 private:
  friend class Job;
  Task<void> run(Job& job, Duration delay);

  Loop& loop_;
  Logger& log_;
  std::function<bool()> is_ready_;
  std::function<bool()> is_read_only_;
  std::map<std::string, Job*> jobs_;
};

/// Make it the last member of its owner: a step that is under way ends with it.
class Job {
 public:
  struct Options {
    /// Operators see it, and docs/operating/monitoring.md lists it. No other job has it.
    std::string name;
    /// The pause after a step that has no more to do. Errors in a row double it, but it is 16 s at most then.
    Duration every{};
    /// Other jobs rest then. That is not told as a wait, since it has an alert of its own.
    bool runs_while_read_only = false;
    /// The owner calls start(). The runner's conditions do not apply, so the step decides whether it may work.
    bool is_started_by_owner = false;
    /// This signal takes the place of wake(). It ends a pause, but has no effect during a step.
    Signal* woken_by = nullptr;
  };
  /// An error stops the whole step. A piece that fails while others go on is a wait: see Progress::add(). A job that
  /// must keep its pace reports its errors as waits too.
  using Step = std::function<Task<Result<Progress>>()>;

  Job(JobRunner& runner, Options options, Step step);
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  ~Job();

  /// The first step begins after a pause of `delay`. Requires: `is_started_by_owner`, and no earlier call.
  void start(Duration delay = {});
  /// Ends the present pause, or the one after the present step.
  void wake() { woken_.notify_all(); }
  /// A long step pauses with this, so that wake() reaches it.
  Task<void> pause(Duration length);
  /// A step that waits in its middle says why. An empty reason means that it goes on.
  void set_waiting(std::string reason);

 private:
  friend class JobRunner;
  void log_waiting();

  JobRunner& runner_;
  const Options options_;
  Step step_;
  Signal woken_;
  std::string waits_for_;
  Time waits_since_{};
  bool is_wait_logged_ = false;
  Scope scope_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs
