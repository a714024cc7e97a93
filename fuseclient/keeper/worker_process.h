// A worker, as its keeper sees it. It is killed when this object or the keeper ends.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>

#include "base/error.h"
#include "fuseclient/keeper/link.h"

namespace mendfs::fuse {

/// A program's file, which stays usable after a package has replaced it.
using Program = std::shared_ptr<const FileDescriptor>;
Result<Program> open_program(const std::string& path);

/// When memory is short, the kernel is to end a worker before this process. Returns the oom_score_adj for workers.
int outlast_workers();

class WorkerProcess {
 public:
  struct Manner {
    bool is_in_foreground = false;
    int oom_score_adj = 0;
  };
  /// Requires: this process has one thread.
  static Result<std::unique_ptr<WorkerProcess>> start(Program program, const WorkerSetup& setup, Manner manner);
  WorkerProcess(pid_t pid, Program program, Link link)
      : pid_(pid), program_(std::move(program)), link_(std::move(link)) {}
  ~WorkerProcess();

  const Program& program() const { return program_; }
  const Link& link() const { return link_; }
  /// Call it for each child that wait(2) has told of.
  void record_end(pid_t pid, int status) {
    if (pid == pid_) status_ = status;
  }
  /// As wait(2) gives it, once the link has ended. Nothing: a thread of it still waits in the kernel.
  std::optional<int> status();

 private:
  pid_t pid_;
  Program program_;
  Link link_;
  std::optional<int> status_;
};

}  // namespace mendfs::fuse
