// Users of several mounts who write the same blocks of one file at the same moments, through two descriptors each, and
// those who only read it; all that is read is checked against the oracle.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "env/env.h"
#include "env/future.h"
#include "tests/sim/models/journal.h"
#include "tests/sim/world/random.h"

namespace mendfs::sim {

/// One mount: makes the file if there is none yet, or waits for it.
class SharedProgram {
 public:
  enum class Role { Maker, Writer, Reader };

  SharedProgram(Env& env, client::Options mount, Journal& journal, Role role, SharedModel::Mount number,
                std::uint32_t operation_count);
  SharedProgram(const SharedProgram&) = delete;
  SharedProgram& operator=(const SharedProgram&) = delete;
  ~SharedProgram();

  std::uint32_t operations_left() const { return operations_left_; }
  /// A reader ends when it is told to.
  void stop() { operations_left_ = 0; }
  bool finished() const { return finished_; }
  std::string describe() const;

 private:
  /// What was written through one descriptor and is not known to be on all copies, or not to be durable.
  struct Descriptor {
    client::HandleId handle = 0;
    std::vector<SharedModel::Write> unsettled;
    std::vector<SharedModel::Write> undurable;
    std::size_t fenced_before = 0;          // sessions of this mount, when it was opened
    Time settled_at{};                      // when the last flush or fsync began that succeeded
    Time synced_at{};                       // the same for an fsync
    std::set<ErrorCode> close_errors = {};  // since the last fsync
  };

  static Task<void> live(SharedProgram* self);
  Task<bool> make();
  Task<bool> open(Descriptor* descriptor);
  Task<void> work(Descriptor descriptor);
  Task<bool> step(Descriptor* descriptor);
  Task<bool> write(Descriptor* descriptor, bool aligned);
  Task<bool> write_synced(Descriptor* descriptor);
  Task<bool> settle(Descriptor* descriptor, bool durable);
  Task<bool> read(Descriptor* descriptor);
  Task<bool> reopen(Descriptor* descriptor);
  Task<void> until_together();
  bool failed(Descriptor* descriptor, const char* what, const Error& error, bool is_repeated = false);

  Env& env_;
  client::Options mount_;
  Journal& journal_;
  Role role_;
  SharedModel::Mount number_;
  SimRandom random_;
  std::unique_ptr<client::Filesystem> filesystem_;
  std::optional<Buffer> pages_;  // what a kernel would have of the file, if the mount lets it keep any
  std::uint32_t operations_left_;
  std::uint32_t working_ = 0;
  std::uint64_t losses_told_ = 0;
  std::string doing_ = "mounting";
  bool finished_ = false;
  Scope scope_;
};

/// Reads it as a mount that knows nothing, twice. False: it failed, and the journal says how.
Task<bool> check_shared_file(Env& env, client::Filesystem* filesystem, Journal& journal);

}  // namespace mendfs::sim
