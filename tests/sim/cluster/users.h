// The clients of a run: writers, each with files of its own, and a reader; killed and replaced by the fault plan.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/client_program.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/lock_worker.h"
#include "tests/sim/cluster/shared_worker.h"

namespace mendfs::sim {

class Users {
 public:
  Users(Cluster& cluster, Journal& journal) : cluster_(cluster), journal_(journal) {}
  Users(const Users&) = delete;
  Users& operator=(const Users&) = delete;

  /// `with_names`: one more that changes names only.
  void start(WorkerOptions options, bool with_names);
  /// Some more, who write and read one file together.
  void start_sharers();
  /// Two more, who lock one file. They end with the reader.
  void start_lockers();
  const NameLedger& names() const { return ledger_; }
  /// Of all clients, whatever they do.
  std::size_t count() const {
    return writers_.size() + sharers_.size() + lockers_.size() + 1 + (names_machine_ != nullptr ? 1 : 0);
  }
  SimProcess& machine(std::size_t which);
  /// kill -9 of a mount; what it had in hand is in doubt.
  void kill(std::size_t which);
  /// Every machine loses power at once, these too: the servers are the caller's.
  void lose_all_power();
  std::size_t writer_count() const { return writers_.size(); }
  /// Starts new mounts in the place of dead ones.
  void restart_dead();

  /// Every writer has done its work.
  bool done() const;
  void stop_reader();
  bool reader_done() const;
  std::string describe() const;

 private:
  struct Writer {
    SimProcess* machine = nullptr;
    std::weak_ptr<WriterProgram> program;
    std::uint32_t lives = 0;
    std::uint32_t operations_left = 0;
    Inheritance inheritance;
  };
  struct Sharer {
    SimProcess* machine = nullptr;
    SharedProgram::Role role = SharedProgram::Role::Writer;
    std::weak_ptr<SharedProgram> program;
    std::uint32_t operations_left = 0;
    bool finished() const {
      const auto running = program.lock();
      return running && running->finished();
    }
  };
  struct Locker {
    SimProcess* machine = nullptr;
    std::weak_ptr<LockProgram> program;
    bool finished() const {
      const auto running = program.lock();
      return running && running->finished();
    }
  };
  void start_locker(Locker& locker);
  void start_sharer(Sharer& sharer);
  void end(Sharer& sharer);
  void kill(Sharer& sharer);
  void kill(Writer& writer);
  void kill_names();
  void start_writer(std::size_t which);
  void start_reader();
  void start_names();
  void end(Writer& writer, bool may_have_delivered);
  bool names_done() const;

  Cluster& cluster_;
  Journal& journal_;
  WorkerOptions options_;
  std::vector<Writer> writers_;
  SimProcess* reader_machine_ = nullptr;
  std::weak_ptr<ReaderProgram> reader_;
  SimProcess* names_machine_ = nullptr;  // none: nobody changes names
  std::weak_ptr<NameProgram> names_;
  NameLedger ledger_;
  std::uint32_t names_lives_ = 0;
  std::vector<Sharer> sharers_;
  std::vector<Locker> lockers_;
  SharedModel::Mount shared_lives_ = 0;
};

}  // namespace mendfs::sim
