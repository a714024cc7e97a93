// An upgrade beside the faults of a run. At first each program that starts is of one level or of the next one, by
// chance, and servers are restarted for that alone. Then all become new, and the upgrade is finished.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "protocol/meta/metaservers.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/users.h"

namespace mendfs::sim {

class Upgrader {
 public:
  /// Before any server starts. Processes that are made later are of the next release, and so is the test itself.
  /// `may_kill_users`: otherwise none of them is old.
  Upgrader(Cluster& cluster, Users& users, Journal& journal, std::uint64_t seed, bool may_kill_users);
  Upgrader(const Upgrader&) = delete;
  Upgrader& operator=(const Upgrader&) = delete;
  ~Upgrader();

  void begin();
  /// Restarts all that is still old, at once.
  void stop();
  /// All servers use the next level.
  bool is_done();
  /// A server has started with the old release after it had run with the new one.
  bool has_gone_back() const { return has_gone_back_; }
  std::string describe() const;

 private:
  static constexpr Level kNextLevel = kLevel + 1;

  Level release_for(const SimProcess& process);
  bool is_old_and_alive(SimProcess* process) const;
  bool has_old_outsider() const;
  std::vector<SimProcess*> servers();
  void restart_one_later();
  void go_forward();
  void check_logs();
  Task<void> finish();

  Cluster& cluster_;
  Users& users_;
  Journal& journal_;
  SimRandom random_;
  const bool may_kill_users_;
  ProgramLevels levels_{.newest = kNextLevel};
  WithLevels with_levels_{levels_};
  Env& env_;
  protocol::Metaservers metaservers_;
  enum class Phase { Founding, Mixed, Forward, Finished } phase_ = Phase::Founding;
  bool is_stopped_ = false;
  std::set<const SimProcess*> once_new_;
  bool has_gone_back_ = false;
  std::uint64_t restart_count_ = 0;
  Time finished_at_{};
  Scope scope_;
};

}  // namespace mendfs::sim
