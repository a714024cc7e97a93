// Whoever looks after the metaservers: restores their metadata, and takes members out of the group and in again. One
// job at a time.
#pragma once

#include <cstddef>
#include <string>

#include "protocol/meta/metaservers.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

class MetaOperator {
 public:
  explicit MetaOperator(Cluster& cluster);

  bool is_busy() const { return is_busy_; }
  /// Kills the only metaserver. Its next start restores the metadata that it has, which must change nothing.
  void restore_in_place();
  /// Gives up the way back from all restores so far, if there were any.
  void accept();
  /// The member leaves the group, loses its directory, and is added again.
  void rejoin(std::size_t member);
  /// Requires, to add it: it runs with a blank directory.
  Task<void> until_membership_is(std::size_t member, bool is_member);

 private:
  Task<void> accept_when_served();
  Task<void> leave_and_join(std::size_t member);

  Cluster& cluster_;
  Env& env_;
  protocol::Metaservers metaservers_;
  bool is_busy_ = false;
  bool has_restored_ = false;
  Scope scope_;
};

}  // namespace mendfs::sim
