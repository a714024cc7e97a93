// Looks at the disks of a cluster twice a second: no move may fill one. It tells the journal when one is short or full.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/models/journal.h"

namespace mendfs::sim {

class DiskWatch {
 public:
  /// From now on, a move that does not fit fails the run. Both outlive it.
  DiskWatch(Cluster& cluster, Journal& journal);

 private:
  Task<void> watch(Loop& loop);
  void look();
  std::uint64_t room_before_purge(std::uint64_t disk_size) const;
  void note_full(const std::vector<Slot>& slots);
  void look_for_former_holders();

  Cluster& cluster_;
  Journal& journal_;
  std::map<Slot, std::vector<Range>> ranges_;  // that each store had when it last ran
  std::deque<std::map<Range, std::uint64_t>> recent_bytes_;
  std::set<std::pair<Range, Slot>> held_;  // ever
  Scope scope_;
};

}  // namespace mendfs::sim
