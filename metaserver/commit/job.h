// The leader's work in the background. A job only says how to do one step. The runner calls it again and again, pauses
// in between, backs off after errors, and logs. It knows since when and why each job waits. `mend status`, the metrics
// and an alert show that for every job, so a new one needs nothing but a Job. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "answers/cluster_status.h"
#include "base/error.h"
#include "env/env.h"
#include "env/future.h"
#include "env/task.h"
#include "metaserver/commit/read_only_mode.h"

namespace mendfs::metaserver {

/// What a step has come to. A job may have more to do while other work of it waits.
struct Progress {
  /// The next step follows without a pause.
  bool has_more = false;
  /// Says to an operator why work that is due cannot be done, as in "dataserver 2 does not answer". It names no file.
  std::string waits_for = {};

  /// Takes in one piece of the step: whether there is more of it, or why it waits. It keeps a few different reasons.
  void add(const Result<bool>& piece);
};

class Job;

class JobRunner {
 public:
  /// No step begins unless `is_ready` says that there is a filesystem to work on.
  JobRunner(Env& env, const ReadOnlyMode& read_only, std::function<bool()> is_ready);

  /// Each job does its first step now. Call it once, when clients may ask and a restore is over.
  void start();
  /// Lists all jobs in the order of their names.
  std::vector<answers::JobStatus> states() const;

 private:
  friend class Job;
  Task<void> run(Job& job);

  Env& env_;
  const ReadOnlyMode& read_only_;
  std::function<bool()> is_ready_;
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
  };
  /// An error stops the whole step. A piece that fails while others go on is a wait: see Progress::add().
  using Step = std::function<Task<Result<Progress>>()>;

  Job(JobRunner& runner, Options options, Step step);
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  ~Job();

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

}  // namespace mendfs::metaserver
