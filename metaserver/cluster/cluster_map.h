// The dataservers as the leader knows them: what the namespace has recorded, and what their heartbeats have shown. Loop
// thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "env/future.h"
#include "env/loop.h"
#include "metaserver/cluster/ring_watch.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

using SharedRing = std::shared_ptr<const RingState>;

class ClusterMap {
 public:
  ClusterMap(Loop& loop, Namespace& names, Submitter& submitter)
      : loop_(loop), names_(names), submitter_(submitter), changed_(loop) {}

  /// Returns the present state, or null before the first mount. That is cheap, since the state is read again only after
  /// a change. What is returned never changes, so ask again after a wait.
  Result<SharedRing> state();
  /// Returns null until state() has found a cluster. The watch has all slots of the last state(). Do not keep the
  /// pointer across a co_await.
  RingWatch* watch() { return watch_.get(); }
  /// Forgets what was heard, and counts each silence from now. Requires: watch().
  void restart_watch();
  /// Returns true if no dataserver takes writes any more of a session that was fenced under this number or a lower one.
  bool fence_enforced(std::uint64_t number) const { return !watch_ || watch_->fence_enforced(number, loop_.now()); }
  /// This signal is notified when a heartbeat has brought news, and by whoever changes what placement has to do.
  Signal& changed() { return changed_; }

 private:
  Result<SharedRing> read();

  Loop& loop_;
  Namespace& names_;
  Submitter& submitter_;
  SharedRing state_;
  std::uint64_t version_ = 0;  // Submitter::cluster_version() when `state_` was read
  std::unique_ptr<RingWatch> watch_;
  Signal changed_;
};

}  // namespace mendfs::metaserver
