// What the benchmarks of stores run in: the real loop, disk and key-value store, in a temporary directory that goes
// away however the benchmark ends. TMPDIR says on which disk.
//
//   Result<void> append_an_entry(benchmark::State& state, RealWorld& world) { ... }
//   MENDFS_BENCHMARK_IN_REAL_WORLD(append_an_entry);
//
// One that returns an error is reported with its message and without a time.
#pragma once

#include <benchmark/benchmark.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "env/future.h"
#include "env/posix/posix_world.h"
#include "kv/disk_kv.h"

namespace mendfs {

class TemporaryDirectory {
 public:
  TemporaryDirectory() : path_((std::filesystem::temp_directory_path() / "mendfs-bench-XXXXXX").string()) {
    if (::mkdtemp(path_.data()) == nullptr) path_.clear();
  }
  ~TemporaryDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;

  /// Empty if it could not be made.
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

/// Outlives the stores that are opened in it.
class RealWorld {
 public:
  RealWorld(const std::string& directory, std::unique_ptr<PosixWorld> posix)
      : posix_(std::move(posix)), kv_(directory, posix_->loop()), env_(posix_->env(kv_)) {}

  Env& env() { return env_; }

  /// Runs the loop until `task` has ended, and not at all if it never waits.
  template <class T>
  T run(Task<T> task) {
    std::optional<T> answer;
    Scope scope;
    scope.spawn(keep_answer(&posix_->loop(), std::move(task), &answer));
    while (!answer) posix_->loop().run();
    return std::move(*answer);
  }

 private:
  template <class T>
  static Task<void> keep_answer(PosixLoop* loop, Task<T> task, std::optional<T>* answer) {
    answer->emplace(co_await std::move(task));
    loop->stop();
  }

  std::unique_ptr<PosixWorld> posix_;
  DiskKvFactory kv_;
  Env env_;
};

template <Result<void> (*kMeasure)(benchmark::State&, RealWorld&)>
void in_real_world(benchmark::State& state) {
  const TemporaryDirectory directory;
  const Result<void> measured = [&]() -> Result<void> {
    if (directory.path().empty()) return Error{ErrorCode::Io, "no temporary directory could be made; see TMPDIR"};
    WorldOptions options;
    options.log_level = LogLevel::Error;
    options.directory = directory.path();
    MENDFS_TRY(std::unique_ptr<PosixWorld> posix, PosixWorld::make(options));
    RealWorld world(directory.path(), std::move(posix));
    return kMeasure(state, world);
  }();
  if (!measured.ok()) state.SkipWithError(measured.error().message.c_str());
}

}  // namespace mendfs

#define MENDFS_BENCHMARK_IN_REAL_WORLD(measure) BENCHMARK(in_real_world<measure>)->Name(#measure)
