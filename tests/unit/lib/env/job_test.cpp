#include "env/job.h"

#include <catch2/catch.hpp>
#include <vector>

#include "tests/sim/world/world.h"

namespace mendfs::job_test {
namespace {

using namespace std::chrono_literals;

struct Jobs {
  Task<Result<Progress>> step() {
    seconds.push_back((world.now() - begun) / 1s);
    if (more_count == 0) co_return next;
    --more_count;
    co_return Progress{.has_more = true};
  }
  void start() {
    runner.start([this] { return is_ready; }, [this] { return is_read_only; });
  }
  JobStatus state() const { return runner.states().at(0); }

  sim::SimWorld world{1};
  sim::SimProcess& process = world.process("meta");
  Time begun = world.now();
  bool is_read_only = false;
  bool is_ready = true;
  int more_count = 0;
  Result<Progress> next = Progress();
  std::vector<long> seconds;  // at which steps began
  JobRunner runner{process.env().loop, process.env().log};
  Job job{runner, {.name = "sweep", .every = 1s}, [this] { return step(); }};
};

}  // namespace

TEST_CASE_METHOD(Jobs, "a job pauses only when it has no more to do, and until it is woken", "[jobs]") {
  more_count = 2;
  start();
  world.run_for(2500ms);
  job.wake();
  world.run_for(100ms);
  CHECK(seconds == std::vector<long>{0, 0, 0, 1, 2, 2});
  CHECK(state().name == "sweep");
  CHECK(state().waits_for.empty());
  CHECK(process.log().lines().empty());
}

TEST_CASE_METHOD(Jobs, "a job backs off after errors, and logs them once", "[jobs]") {
  next = Error{ErrorCode::NoSpace, "the disk is full"};
  start();
  world.run_for(50500ms);
  CHECK(state().waits_for == "the disk is full");
  CHECK(state().waited_seconds == 50);
  next = Progress();
  world.run_for(13s);
  CHECK(seconds == std::vector<long>{0, 2, 6, 14, 30, 46, 62, 63});
  CHECK(state().waited_seconds == 0);
  CHECK(process.log().count(LogLevel::Warn) == 1);
  CHECK(process.log().contains("a job waits no more job=sweep"));
}

TEST_CASE_METHOD(Jobs, "a wait outlasts its first reason, and only a long one is logged", "[jobs]") {
  next->waits_for = "dataserver 1 does not answer";
  start();
  world.run_for(20500ms);
  CHECK(process.log().lines().empty());
  next->waits_for = "dataserver 2 does not answer";
  world.run_for(20s);
  CHECK(state().waited_seconds == 40);
  CHECK(seconds.size() == 41);
  CHECK(process.log().contains("a job waits job=sweep reason=\"dataserver 2 does not answer\""));
}

TEST_CASE_METHOD(Jobs, "no step begins without a filesystem, or in one that is read-only", "[jobs]") {
  is_ready = false;
  start();
  world.run_for(1500ms);
  CHECK(state().waits_for.empty());
  is_ready = true;
  is_read_only = true;
  world.run_for(2s);
  CHECK(state().waits_for.empty());
  CHECK(seconds.empty());
  is_read_only = false;
  world.run_for(1s);
  CHECK(seconds == std::vector<long>{4});
}

TEST_CASE_METHOD(Jobs, "a rare job does not lose its turn, and may run in a read-only filesystem", "[jobs]") {
  Job rare(runner, {.name = "rare", .every = 1h, .runs_while_read_only = true}, [this] { return step(); });
  is_read_only = true;
  is_ready = false;
  start();
  world.run_for(1s);
  is_ready = true;
  world.run_for(60s);
  CHECK(seconds == std::vector<long>{16});
}

TEST_CASE_METHOD(Jobs, "a job that its owner starts ignores the start and the conditions of the runner", "[jobs]") {
  Signal changed(process.env().loop);
  Job own(runner, {.name = "own", .every = 10s, .is_started_by_owner = true, .woken_by = &changed},
          [this] { return step(); });
  is_ready = false;
  is_read_only = true;
  start();
  world.run_for(1s);
  own.start(2s);
  world.run_for(4500ms);
  changed.notify_all();
  world.run_for(11s);
  CHECK(seconds == std::vector<long>{3, 5, 15});
}

TEST_CASE_METHOD(Jobs, "a step may choose its pause, and a wait before a long pause is logged at once", "[jobs]") {
  next->waits_for = "a file is missing";
  next->pause = 60s;
  start();
  CHECK(process.log().contains("a job waits job=sweep reason=\"a file is missing\""));
  world.run_for(90s);
  CHECK(seconds == std::vector<long>{0, 60});
}

TEST_CASE("one reason to wait hides no other, and each is told once", "[jobs]") {
  Progress progress;
  for (const char* reason : {"a disk is full", "a server is away", "a disk is full"})
    progress.add(Error(ErrorCode::Busy, std::string(reason)));
  progress.add(true);
  progress.add(false);
  CHECK(progress.has_more);
  CHECK(progress.waits_for == "a disk is full; a server is away");
}

}  // namespace mendfs::job_test
