// Several machines with a metaserver's Member each, in one thread on virtual time. One seed decides all that happens.
//
// Processes may die between any two of their actions. The network loses, doubles, delays and reorders messages, and may
// be cut in one direction. Each machine's clock goes a little wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/loop.h"
#include "metaserver/raft/raft.h"
#include "tests/sim/raft/group/device_record.h"
#include "tests/sim/raft/group/raft_watch.h"
#include "tests/sim/world/world.h"

namespace mendfs::sim {

class SimMember;
using Host = std::size_t;

struct Conditions {
  Duration delay_min = std::chrono::microseconds(50);
  Duration delay_max = std::chrono::microseconds(300);
  Duration late_max = std::chrono::seconds(1);
  std::uint32_t late = 0;     // of a million messages, so many come late,
  std::uint32_t lost = 0;     // never,
  std::uint32_t doubled = 0;  // or twice
  Duration sync_max = std::chrono::milliseconds(2);
  std::uint32_t deaths = 0;    // of a million actions of a process, so many are its last
  double clock_error_max = 0;  // 0.05: a clock is up to 5 % too fast or too slow
};

/// Of each member. Small, so that logs have many segments, and snapshots many pieces.
struct Settings {
  raft::Options raft = {};
  std::uint64_t log_segment_size = 4096;
  std::size_t checkpoint_bytes = 8u << 20;
  raft::Index entries_kept = 0;
  std::size_t piece_size = 2000;
};

/// Of the numbers in the list, by number.
using Places = std::map<std::uint64_t, std::uint64_t>;

struct Request {
  bool is_read = false;
  std::uint64_t number = 0;  // to append
};
/// The place of the number, or how far the state was at a read; nothing: ask again, maybe another one.
using Answer = std::function<void(std::optional<std::uint64_t>)>;

class SimGroup {
 public:
  SimGroup(std::uint64_t seed, std::size_t host_count);
  ~SimGroup();

  SimWorld& world() { return world_; }
  SimRandom& random() { return world_.random(); }
  RaftWatch& watch() { return watch_; }
  const Conditions& conditions() const { return conditions_; }
  void set_conditions(const Conditions& conditions);
  Settings& settings() { return settings_; }
  Time now() const { return world_.now(); }
  void at(Time when, std::function<void()> work) { world_.at(when, std::move(work)); }
  /// Runs the next event; false when it comes after `end`, and then it is `end`.
  bool step(Time end);
  void run_for(Duration duration);

  /// These found a group: blank directories, whose members are all running.
  void found(const std::vector<Host>& hosts);
  void start(Host host);
  void kill(Host host);
  void cut_power(Host host);
  /// The process stands still, and knows nothing of it.
  void pause(Host host, Duration duration);
  /// Nothing can be stored until then.
  void fill_disk(Host host, Duration duration);
  /// Its disk is replaced by an empty one.
  void wipe(Host host);
  /// Loses entries of the log that had been acknowledged. False: it has none to lose.
  bool lose_end_of_log(Host host);

  /// Cuts or mends one direction.
  void cut(Host from, Host to) { cuts_.emplace(from, to); }
  void mend_links() { cuts_.clear(); }

  std::size_t host_count() const { return hosts_.size(); }
  /// Null unless it runs, and takes part.
  SimMember* member(Host host) const;
  SimProcess& process(Host host) { return *hosts_[host].process; }
  /// Zero until its directory has started for the first time.
  const raft::MemberId& id_of(Host host) const { return hosts_[host].id; }
  static std::string address_of(Host host) { return "m" + std::to_string(host) + ":1111"; }
  static Host host_at(const Address& address) { return std::stoul(address.host.substr(1)); }
  std::optional<Host> host_of(const raft::MemberId& id) const;
  DeviceRecord& record_of(Host host) { return hosts_[host].record; }
  /// The running member that leads and may serve, in the latest term.
  std::optional<Host> leader() const;

  /// Over the network, like all: maybe there is no answer.
  void call(Host host, Request request, Answer answer);

  // For members.
  void send(Host from, Host to, std::string message);
  /// The process has died within the present event. Nothing that it still does has any effect.
  bool is_dying(Host host) const { return hosts_[host].is_dying; }
  /// What a start has found on the disk. Its state has the entries up to `applied`.
  void see_start(Host host, const raft::MemberId& id, DeviceImage found, raft::Index applied);
  /// A leader of `term` serves, so the others must not answer reads, and stop to lead soon.
  void question_others(Host leader, raft::Term term);

  /// Between members.
  std::uint64_t message_count() const { return message_count_; }
  /// Called with each message that is sent and not lost.
  std::function<void(Host from, Host to, const raft::Message&)> on_message;

 private:
  struct Machine {
    SimProcess* process = nullptr;
    raft::MemberId id = {};
    DeviceRecord record = {};
    std::vector<std::string> founders = {};  // none: it waits to be added
    SimMember* member = nullptr;             // of the process
    Time paused_until = {};
    Time full_until = {};
    bool is_dying = false;
  };
  /// Runs `work` if the host's process lives, and not while that is paused.
  void run_in(Host host, const std::function<void(SimMember&)>& work);
  /// Whether the process dies at this action, or has before.
  bool dies(Host host);
  void end_processes();
  void carry(Host from, Host to, const std::function<void()>& arrive);

  Conditions conditions_;
  Settings settings_;
  RaftWatch watch_;
  std::uint64_t message_count_ = 0;
  std::vector<Machine> hosts_;
  std::map<raft::MemberId, Host> homes_;  // of each directory there ever was
  std::set<std::pair<Host, Host>> cuts_;
  SimWorld world_;  // last: its processes use all of the above
};

}  // namespace mendfs::sim
