// What befalls a simulated group: stops, deaths, power cuts, pauses, full and lost disks, cut links, and people who
// add, remove and prefer members. Never more than the group can survive: a majority of voters always keeps what it has
// acknowledged.
#pragma once

#include "tests/sim/raft/group/sim_group.h"

namespace mendfs::sim {

class Troubles {
 public:
  explicit Troubles(SimGroup& group);

  /// Requires: the group has a leader. Until then only its founder knows it.
  void begin();
  /// The network heals, and everybody runs.
  void end();

 private:
  void change_weather();
  void plan();
  void happen();
  void start_later(Host host);
  void cut_power();
  void cut_links();
  void isolate(Host host);
  void lose_disk(Host host);
  void lose_end_while_others_lag();
  void depose_leader();
  void stop_after(Host host, raft::Index applied);
  void change_members();
  bool can_do_without(Host host) const;
  bool is_whole(const raft::MemberId& id) const;

  SimGroup& group_;
  SimRandom& random_;
  Duration pace_ = {};
  bool is_over_ = false;
  Time disk_lost_ = {};    // the last one
  Time saves_after_ = {};  // until then, no member saves its state machine
};

}  // namespace mendfs::sim
