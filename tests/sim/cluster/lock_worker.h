// Processes of several mounts that lock one file in bursts, so that its delegation is taken and recalled again and
// again. Under an exclusive lock each writes a number that is higher than all before.
//
// Nobody may be let in beside somebody else, and nobody may find an older number than the last one that was synced, not
// even in the kernel's pages. The only excuse is that the mount itself says that the lock was lost.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "client/filesystem.h"
#include "env/env.h"
#include "tests/sim/models/journal.h"
#include "tests/sim/world/random.h"

namespace mendfs::sim {

/// One mount. It works until it is told to stop.
class LockProgram {
 public:
  LockProgram(Env& env, client::Options mount, Journal& journal, bool makes_file);
  LockProgram(const LockProgram&) = delete;
  LockProgram& operator=(const LockProgram&) = delete;
  ~LockProgram();

  void stop() { is_stopping_ = true; }
  bool finished() const { return finished_; }
  std::string describe() const { return "a locker is " + doing_; }

 private:
  struct Process {
    protocol::LockOwner owner;
    std::optional<client::HandleId> handle;
    Time opened_at{};
    Time synced_at{};  // when its last write began that an fsync has made durable
  };

  client::Hooks hooks();
  void drop_page();
  Task<void> live(bool makes_file);
  Task<void> make();
  Task<void> work(Process process);
  Task<void> step(Process* process);
  Task<void> use(Process* process, std::shared_ptr<Journal::Locked::Holder> holder);
  Task<void> close(Process* process);
  Task<Result<std::uint64_t>> read(client::HandleId handle);
  Task<Result<void>> write(client::HandleId handle, std::uint64_t number);
  Task<bool> has_lost_lock(client::HandleId handle);
  void judge(const Error& error, const Process& process);

  Env& env_;
  client::Options mount_;
  Journal& journal_;
  SimRandom random_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::optional<std::uint64_t> page_;  // what a kernel would have of the file
  std::uint64_t drops_ = 0;            // of that
  Time rests_until_{};
  int working_ = 0;
  bool is_stopping_ = false;
  bool finished_ = false;
  std::string doing_ = "mounting";
  Scope scope_;
};

}  // namespace mendfs::sim
