// What goes wrong in a run, and when: drawn from the seed, and kept within what
// the design promises to survive.
//
// Survivable, always: any server killed at any message, any connection broken,
// late or cut off, any process stopped for a while, any client killed. Damage to stored bytes
// (flipped bits, a wiped store) hits one server only, the victim, and a wipe
// only while the others are whole. Power cuts hit dataservers one at a time, or
// the whole cluster with its clients; when all holders of some block have been
// hit before the first was whole again, the oracle is told that un-synced bytes
// may be gone. A host is killed, unplugged or loses power with all its dataservers. It is wiped, or lost for good, only
// while all is whole and writes need two copies. The power of a metaserver that is alone is cut only when it runs, so
// that its promise of syncing soon holds. A group of them promises more: it loses nothing. After stop() everything is
// up and connected.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/operator.h"
#include "tests/sim/cluster/users.h"
#include "tests/sim/seeds/shape.h"
#include "tests/sim/seeds/upgrader.h"

namespace mendfs::sim {

enum class Fault {
  KillData,
  KillMeta,
  PowerCutData,
  Partition,
  BreakConnections,
  Pause,
  FlipBits,
  WipeVictim,
  Clog,
  // Only in some runs; the others know those above.
  KillClient,
  PowerCutMeta,
  PowerCutAll,
  FillDisk,
  // Only where dataservers come and go.
  AddServer,
  DrainServer,
  LoseServer,
  SetRedundancy,
  AddHost,
  DrainHost,
  LoseHost,
  // Only where there are several hosts.
  KillHost,
  PowerCutHost,
  UnplugHost,
  WipeHost,
  kCount,
};

class FaultPlan {
 public:
  /// `has_all`: not only what dataservers, the metaserver's process and the network suffer. `has_moves`: dataservers
  /// come and go.
  FaultPlan(const Shape& shape, Cluster& cluster, Users& users, Journal& journal, std::uint64_t seed, bool has_all,
            bool has_moves);
  FaultPlan(const FaultPlan&) = delete;
  FaultPlan& operator=(const FaultPlan&) = delete;

  /// Draws which faults this run has, and begins.
  void begin();
  /// Ends all faults, heals the network and starts every server.
  void stop();
  /// Dataservers have come and gone as they were to, and files have followed.
  bool has_settled();
  /// The disks of dataservers that have left count no more.
  void switch_off_left() { (void)operator_.switch_off_left(); }
  /// Then: how all files are kept.
  const std::optional<Operator::Kept>& kept() const { return operator_.kept(); }
  bool fills_disks() const { return enabled(Fault::FillDisk); }
  bool has_flipped() const { return has_flipped_; }
  bool has_all() const { return has_all_; }
  /// Whether others may take the place of a dataserver that has the only good copy of a block.
  bool strands_copies() const {
    return enabled(Fault::FlipBits) && (enabled(Fault::DrainServer) || enabled(Fault::DrainHost) || replaces_soon());
  }
  /// Whether each write has had to reach two hosts, from the start until now.
  bool keeps_hosts_apart() const;
  /// What was done, for the report.
  std::uint64_t count() const { return count_; }
  std::string describe() const;

 private:
  bool enabled(Fault fault) const { return enabled_[static_cast<std::size_t>(fault)]; }
  bool replaces_soon() const { return cluster_.redundancy().replace_after < std::chrono::minutes(1); }
  /// This run may have it, and has it in half of the cases.
  void draw(Fault fault);
  void draw_host_faults();
  void schedule_next();
  void strike();
  void perform(Fault fault);
  /// Now, or before one of the next deliveries: so a crash comes between any
  /// two messages.
  void at_some_message(std::function<void()> strike);
  void restart_later(SimProcess& process) { restart_later(std::vector{&process}); }
  void restart_later(const std::vector<SimProcess*>& processes);
  void kill_data();
  void kill_meta();
  void clog();
  void cut_power();
  void partition();
  void pause();
  void flip_bits();
  void wipe_victim();
  void kill_client();
  void cut_meta_power();
  void cut_all_power();
  void fill_disk();
  void stop_host(bool loses_power);
  void unplug_host();
  void wipe_host();
  void lose_host();
  void add_host();
  void add_server();
  void drain(std::vector<Slot> slots);
  void lose_server();
  void set_redundancy();
  void reset(const std::vector<Slot>& slots);
  bool meta_is_in_time();
  Time metadata_kept_until() const;
  bool is_dispensable(std::size_t host);
  bool may_grow() const;
  std::vector<SimProcess*> processes_on(std::size_t host);
  std::size_t any_host();
  SimProcess& any_meta();
  SimProcess& any_server();
  Duration some_time(Duration most);

  const Shape& shape_;
  Cluster& cluster_;
  Users& users_;
  SimWorld& world_;
  Journal& journal_;
  SimRandom random_;
  RecordingLogger log_;
  Slot victim_;
  Duration mean_gap_;  // between faults
  const bool has_all_;
  const bool has_moves_;
  std::unique_ptr<Upgrader> upgrader_;  // in a quarter of the runs
  Operator operator_;
  std::vector<Fault> kinds_;  // that this run may have
  bool enabled_[static_cast<std::size_t>(Fault::kCount)] = {};
  bool active_ = false;
  bool has_flipped_ = false;
  bool has_drained_other_ = false;  // than the victim
  std::uint64_t count_ = 0;
  std::uint64_t counts_[static_cast<std::size_t>(Fault::kCount)] = {};
  std::set<Slot> drained_;  // or refused
  std::set<Slot> reset_since_whole_;
  Time meta_runs_since_{};  // the last time that it was stopped
  std::uint64_t messages_left_ = 0;
  std::function<void()> waiting_strike_;
};

}  // namespace mendfs::sim
