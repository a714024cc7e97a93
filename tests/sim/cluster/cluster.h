// A whole cluster in one simulated world: one metaserver or a group of them, N
// dataservers on one host or on several, and some clients.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "block/holders.h"
#include "client/filesystem.h"
#include "dataserver/service/data_server.h"
#include "metaserver/service/meta_server.h"
#include "tests/sim/cluster/hosted.h"
#include "tests/sim/cluster/monitor.h"
#include "tests/sim/models/placement_rules.h"
#include "tests/sim/world/world.h"

namespace mendfs::sim {

/// The one rule of liveness: so long after the last fault and the last command, everything has settled. Most of it is
/// the pause after a merge that failed, which doubles while the faults last.
constexpr Duration kSettlesWithin = std::chrono::minutes(3);
/// Until the session of a dead mount is fenced, and the sizes of its files are known.
constexpr Duration kFaultFeltFor = std::chrono::seconds(25);
/// For a mount that is away. Short enough that a run can see the end of it.
constexpr Duration kUnlinkedKeptFor = std::chrono::seconds(40);

class Cluster {
 public:
  using MetaHost = Hosted<metaserver::MetaServer>;
  using DataHost = Hosted<dataserver::DataServer>;

  /// How many copies its files have, and how many of them a write must reach.
  struct Redundancy {
    std::uint32_t copy_count = kCopyCountDefault;
    std::uint32_t write_min = kCopyCountDefault;
    /// Others take the place of a dataserver that is away for so long.
    Duration replace_after = std::chrono::minutes(10);
  };

  /// Where a dataserver stands. With a small disk, the sizes in the servers' options are small too.
  struct Seat {
    static constexpr std::uint64_t kLargeDisk = 1ULL << 40;
    std::size_t host = 0;
    std::uint64_t disk_size = kLargeDisk;
    /// It says that its host is one of its own, as in a container without --host.
    bool hides_host = false;

    std::uint64_t reserve_size() const;
  };

  Cluster(SimWorld& world, const std::vector<Seat>& seats, std::size_t member_count, Redundancy redundancy);
  /// All on one host, with large disks.
  Cluster(SimWorld& world, std::uint32_t slot_count, std::size_t member_count = 1);
  Cluster(SimWorld& world, std::uint32_t slot_count, std::size_t member_count, Redundancy redundancy);

  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  SimWorld& world() { return world_; }
  std::uint32_t slot_count() const { return static_cast<std::uint32_t>(data_.size()); }
  const Redundancy& redundancy() const { return redundancy_; }
  std::size_t member_count() const { return meta_.size(); }
  SimProcess& meta(std::size_t member = 0) { return *meta_[member]; }
  SimProcess& data(Slot slot) { return *data_[slot]; }
  /// The program in it, if it is alive.
  MetaHost* meta_host(std::size_t member = 0) {
    return meta_[member]->alive() ? meta_hosts_[member].lock().get() : nullptr;
  }
  DataHost* data_host(Slot slot) { return data_[slot]->alive() ? data_hosts_[slot].lock().get() : nullptr; }

  /// Null: it does not run, or has not opened it yet.
  store::BlockStore* store(Slot slot);

  /// See PlanOptions. An installed cluster scales it down with its disks, so that it keeps its trash at 90 % full.
  std::uint64_t largest_write() const { return is_installed_ ? 64 << 10 : metaserver::PlanOptions().largest_write; }
  const Seat& seat(Slot slot) const { return seats_[slot]; }
  /// The disks of all dataservers, also of later ones. See SimDisk.
  void copy_on_write();
  /// Makes each small disk twice as large, while its dataserver runs.
  void grow_disks();
  void grow_disk(Slot slot, std::uint64_t bytes);
  /// Those with a dataserver that is not retired, and these dataservers.
  std::vector<std::size_t> hosts() const;
  std::vector<Slot> slots_on(std::size_t host) const;
  /// A number that no host has had.
  std::size_t next_host() const;

  /// As with `mend init`: only the first host's dataservers found the filesystem, and the metaservers keep their
  /// default copies. install() does the rest. Requires: no server has started, and the seats are ordered by host.
  void found_on_first_host();
  /// Starts whatever is dead, and whatever has ended by itself anew.
  void start_all();
  /// Starts one server; what still runs in it is killed.
  void start(SimProcess& process);
  /// Whether the program of this server runs, and has said that it ends.
  bool has_ended(const SimProcess& process);
  /// How often a dataserver's program was started.
  std::uint64_t start_count(Slot slot) const { return start_counts_[slot]; }
  /// One more dataserver runs, without a place in the filesystem yet.
  Slot add_data(Seat seat);
  /// It has left for good: it is not started again.
  void retire(Slot slot);
  /// Somebody switches a retired one on, with the disk that it had.
  void start_retired(Slot slot) { start_data(slot); }
  bool is_retired(Slot slot) const { return retired_.contains(slot); }

  /// Another machine, for a client that lives on it alone.
  SimProcess& new_client();
  client::Options mount_options(const SimProcess& client) const;

  Address meta_address(std::size_t member = 0) const {
    return {"127.0.0.1", static_cast<std::uint16_t>(meta_port_ + member)};
  }
  std::vector<Address> meta_addresses() const;
  Address data_address(Slot slot) const { return {"127.0.0.1", data_ports_[slot]}; }
  /// From the next start on, the server has another address. Nobody is told.
  void move_meta() { meta_port_ += 1000; }
  void move_data(Slot slot) { data_ports_[slot] += 1000; }
  /// Both require: it has moved.
  Address former_address(Slot slot) const {
    return {"127.0.0.1", static_cast<std::uint16_t>(data_ports_[slot] - 1000)};
  }
  void move_data_back(Slot slot) { data_ports_[slot] = former_address(slot).port; }

  /// From the next start of a metaserver on.
  void limit_trash(std::uint64_t count) { trash_count_max_ = count; }
  void hold_after_restore(Duration duration) { hold_after_restore_ = duration; }
  metaserver::CensusOptions& census_options() { return census_; }

  /// The newest lists of holders that any dataserver knows.
  HolderTable lists();
  /// Of each of these, the holders that have all that was acknowledged.
  std::map<Range, std::vector<Slot>> complete_holders();
  /// A dataserver lacks some of what it is to hold, and has only its reserve left.
  bool has_too_full_holder();
  bool has_used_up_reserve();
  /// As the stores that run have it.
  Placement placement();
  /// See Monitor.
  std::set<std::uint32_t> rings_for_new_files(std::uint64_t copies) const {
    return monitor_.rings_for_new_files(copies);
  }
  std::uint64_t drain_space_missing() const { return monitor_.drain_space_missing(); }
  bool is_drain_short() const { return drain_space_missing() > 0; }
  /// As the metaserver made it; zero before the first mount.
  ClusterId cluster_id() const { return monitor_.cluster(); }
  /// The first one's number, as dataservers were told.
  RingNumber ring();
  /// Every server runs, and the metaserver has heard since the last one started
  /// that all dataservers are complete and take writes.
  bool healthy();
  /// A metaserver with a blank directory runs, but is no copy of the metadata.
  bool all_metaservers_vote();
  /// The same, while some metaservers may be away.
  bool are_dataservers_healthy();
  /// See Monitor.
  bool is_recovered(const std::string& client, Time since) const { return monitor_.is_recovered(client, since); }
  /// How many sessions of this client are fenced, as far as a dataserver has said so.
  std::size_t count_fenced(const std::string& client);
  /// What is not, for messages.
  std::string describe();

 private:
  void make_data(Seat seat);
  void start_meta(std::size_t member);
  void start_data(Slot slot);
  metaserver::MetaServerOptions meta_options(std::size_t member) const;
  dataserver::DataServerOptions data_options(Slot slot) const;

  SimWorld& world_;
  std::uint32_t first_count_;  // of dataservers
  bool is_installed_ = false;
  const Redundancy redundancy_;
  std::uint16_t meta_port_ = 1111;
  std::vector<Seat> seats_;
  std::vector<std::uint16_t> data_ports_;
  std::vector<SimProcess*> meta_;
  std::vector<SimProcess*> data_;
  std::vector<std::weak_ptr<MetaHost>> meta_hosts_;
  std::vector<std::weak_ptr<DataHost>> data_hosts_;
  std::vector<std::uint64_t> start_counts_;
  std::set<Slot> retired_;
  bool copies_on_write_ = false;
  std::set<std::string> fenced_;
  std::uint64_t trash_count_max_ = metaserver::PlanOptions().trash_count_max;
  Duration hold_after_restore_ = metaserver::PlanOptions().hold_after_restore;
  metaserver::CensusOptions census_;
  std::uint32_t client_count_ = 0;
  HolderTable last_lists_;  // for when all who know them are dead
  Time started_at_{0};      // the last server that was, or was retired
  Monitor monitor_;
};

}  // namespace mendfs::sim
