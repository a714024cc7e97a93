// What goes wrong in a run, and when: drawn from the seed, and kept within what
// the design promises to survive.
//
// Survivable, always: any server killed at any message, any connection broken,
// late or cut off, any process stopped for a while, any client killed, any clock wrong, any disk slow. Damage to stored
// bytes (flipped bits, a wiped or an old store) hits only the victim, and the last two only while all is whole.
// Power cuts hit dataservers one at a time, or the whole cluster with its clients; when all holders of some block have
// been hit before the first was whole again, the oracle is told that un-synced bytes may be gone. A host is killed,
// unplugged or loses power with all its dataservers. It is wiped, or lost for good, only while all is whole and writes
// need two copies. A metaserver may lose power at any moment, alone or in a group, and no change that it has answered
// may be lost. After stop() everything is up and connected.
//
// A loss that the cluster need not survive amid the other faults of its seed strikes later, when all is whole again.
//
// Each kind of fault has a generator of its own, which gives the times of its strikes and a seed for the choices of
// each strike. So the other kinds strike at the same times, whether or not the seed has drawn that kind.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/operator.h"
#include "tests/sim/cluster/users.h"
#include "tests/sim/seeds/meta_operator.h"
#include "tests/sim/seeds/shape.h"
#include "tests/sim/seeds/upgrader.h"

namespace mendfs::sim {

/// Of a disk that is not slow.
constexpr Duration kUsualLatencyMin = std::chrono::microseconds(20);
constexpr Duration kUsualLatencyMax = std::chrono::milliseconds(2);

class FaultPlan {
 public:
  FaultPlan(const Shape& shape, Cluster& cluster, Users& users, Journal& journal);
  FaultPlan(const FaultPlan&) = delete;
  FaultPlan& operator=(const FaultPlan&) = delete;

  void begin();
  /// Ends all faults, heals the network and starts every server.
  void stop();
  /// After stop(): those of the seed's faults of servers that pass by themselves, and a drain, until heal().
  void begin_again(Duration drain_after);
  /// The part of stop() that is about servers and the network.
  void heal();
  /// Dataservers have come and gone as they were to, and files have followed.
  bool has_settled();
  /// For a verdict: what has_settled() still waits for, each with a comma behind it.
  std::string describe_waiting();
  /// The next of the faults that had to wait. False: there is none. Requires: has_settled(), and all is whole.
  bool strike_at_rest();
  /// Of one range. No cluster survives that, so it comes last. Requires: all is whole.
  void wipe_all_copies();
  /// As `mend declare-lost`, which must give up nothing that a dataserver still has.
  void declare_lost(const Ranges& ranges);
  /// The disks of dataservers that have left count no more.
  void switch_off_left() { (void)operator_.switch_off_left(); }
  /// Then: how all files are kept.
  const std::optional<Operator::Kept>& kept() const { return operator_.kept(); }
  bool is_told_to_make_room() const { return operator_.is_told_to_make_room() || cluster_.is_drain_short(); }
  void drain_refused() { operator_.drain_refused(); }
  void set_redundancy_again() { operator_.set_again(); }
  /// Sets the stripe and the audit of an empty filesystem, as `mend init` does.
  void set_first();
  /// Turns the audit on, so that reads repair all copies. Returns false if it is on already. Requires: kept().
  bool turn_audit_on();
  /// Whether writes to some range may go on without a holder.
  bool may_lists_shrink();
  bool has_flipped() const { return has_flipped_; }
  /// Whether each write has had to reach two hosts, from the start until now.
  bool keeps_hosts_apart() const;
  /// Those that have really happened.
  Ingredients struck() const;
  std::string describe() const;

 private:
  bool enabled(Ingredient fault) const { return enabled_.has(fault); }
  /// This cluster must survive it. The seed says whether it happens.
  void allow(Ingredient fault, bool is_amid_others = true);
  void allow_losses();
  void allow_host_faults();
  void count(Ingredient fault);
  /// A fault lasts so long from now.
  void trouble_for(Duration length);
  bool may_lose_a_store();
  bool may_start_on_damage();
  void keep_two_at_rest();
  /// Schedules the strikes of one kind until heal(). Their mean distance is `rarity` times `mean_gap_`.
  void schedule(Ingredient fault, SimRandom own, std::uint64_t rarity);
  /// Returns `work` as a later step of the present strike, whose choices do not depend on the strikes in between.
  std::function<void()> as_later_step(std::function<void()> work);
  void age_files();
  void perform(Ingredient fault);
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
  void pause(SimProcess& process);
  void set_clock();
  void slow_disk(Ingredient fault, SimProcess& process, Duration latency_max, Duration length);
  void damage_index();
  void wipe_meta();
  void rejoin_meta();
  void restore();
  Duration some_absence(Duration usual);
  void flip_bits();
  void wipe_victim();
  void lose_segment();
  void back_up_victim();
  void put_back_victim();
  void kill_client();
  void cut_meta_power();
  void cut_all_power();
  void fill_disk();
  void fill_meta_disk();
  void free_meta_disk();
  void fail_disk(Ingredient fault, SimProcess& process);
  void await_stop(SimProcess& process, Time until, std::function<void()> if_running);
  void mend_disks();
  void stop_host(bool loses_power);
  void unplug_host();
  void wipe_host();
  void lose_host();
  void add_host();
  void add_server();
  void drain(std::vector<Slot> slots, Ingredient fault);
  void move_server();
  void lose_server();
  void return_server();
  void break_locks();
  void scrub();
  void set_redundancy();
  void reset(const std::vector<Slot>& slots);
  bool is_dispensable(std::size_t host);
  bool may_grow() const;
  std::vector<SimProcess*> processes_on(std::size_t host);
  std::size_t any_host();
  Slot any_to_reset();
  SimProcess& any_meta();
  SimProcess& any_server();
  Duration some_time(Duration most);

  const Shape& shape_;
  Cluster& cluster_;
  Users& users_;
  SimWorld& world_;
  Journal& journal_;
  SimRandom random_;  // Each strike seeds it anew.
  RecordingLogger log_;
  Slot victim_;
  std::optional<std::pair<Slot, SimProcess::Backup>> backup_;
  Duration mean_gap_;  // between faults
  std::unique_ptr<Upgrader> upgrader_;
  Operator operator_;
  MetaOperator meta_operator_;
  Ingredients enabled_;
  std::vector<Ingredient> at_rest_;  // the last one strikes first
  Duration furthest_ahead_{};        // of any clock
  bool active_ = false;
  bool has_flipped_ = false;
  std::uint64_t heal_count_ = 0;  // A strike that was scheduled before the last heal() is dropped.
  std::array<std::uint64_t, kIngredientCount> counts_{};
  /// For each of the last seconds, what was settled of each file before it.
  std::deque<std::vector<FileModel::Mark>> settled_;
  std::deque<SharedModel::Moment> shared_moments_;  // of the same seconds
  std::map<Slot, std::uint64_t> start_counts_;      // a second ago
  Time cut_off_until_{-1};                          // the end of the last partition
  std::map<const SimProcess*, Time> disturbed_at_;  // so that it may not have synced
  std::set<const SimProcess*> slow_;                // their disks are
  std::set<Slot> drained_;                          // or refused
  std::set<Slot> reset_since_whole_;
  SimProcess* full_meta_ = nullptr;
  std::size_t stopping_count_ = 0;  // servers whose disks have failed
  Time slow_disk_told_until_{};     // a disk that is quick again may leave its lists until then
  std::uint64_t messages_left_ = 0;
  std::function<void()> waiting_strike_;
};

}  // namespace mendfs::sim
