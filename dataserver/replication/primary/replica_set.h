// ReplicaSet: the other replicas of a range, as its primary sees them. It shakes hands with each, forwards writes to
// them, and knows for whom a write still waits. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/replication/base/versions.h"
#include "dataserver/replication/base/write_operation.h"
#include "protocol/block/write_data.h"

namespace mendfs::replication {

/// Writes that have waited for another replica for kBlockedAfter.
struct BlockedWrites {
  std::uint64_t count = 0;
  Slot on = 0;
  Duration longest{};  // also of a handshake, before which no write begins
};

class ReplicaSet {
 public:
  /// `node` and `versions` outlive it.
  ReplicaSet(Node& node, Range range, const Versions& versions);
  ~ReplicaSet();

  /// Begins the handshakes. Call it once.
  void begin(std::uint64_t term);
  /// Stops all forwards and handshakes.
  void end();

  std::vector<Slot> slots() const;
  /// Fails if there are too few replicas, or if one has not shaken hands.
  Result<void> check_ready() const;
  /// Returns true if one of the other replicas has all of the range.
  bool has_complete_one() const;
  /// Call it before an append. It fails with NoSpace if a replica's disk is full, or with Unavailable if too much waits
  /// to be forwarded.
  Result<void> check_space() const;
  /// Fails with PartlyStored if the write has waited for space on a replica for kBlockedAfter.
  Result<void> check_progress(const WriteOperation& operation) const;
  BlockedWrites blocked() const;

  /// Sends an appended write to all. Each is taken off its `waits_for` once it has the write.
  void forward(const std::shared_ptr<WriteOperation>& operation, const protocol::WriteRequest& request,
               const std::vector<Run>& runs);
  /// Forwards a run that was fetched from `source` to the other replicas. Its write was never acknowledged, so they
  /// would not ask for it.
  void pass_on(const Run& run, Slot source);
  /// Returns true while a run from pass_on() has not reached all replicas.
  bool is_passing_on() const { return !passed_on_.empty(); }
  /// Returns the version up to which the other replicas may be told that they have everything. It is zero while they
  /// may still get older runs, since nobody fetches again what a power cut takes below a watermark.
  Version committed() const;

 private:
  struct Peer;
  void on_delivered(std::uint64_t entry_id, const protocol::HolderPosition& position);

  Node& node_;
  Range range_;
  const Versions& versions_;
  std::uint32_t write_min_;
  Time begun_{};
  std::map<std::uint64_t, std::shared_ptr<WriteOperation>> forwarded_;  // by entry id, until every replica has it
  std::multiset<std::uint64_t> passed_on_;  // entry ids, once for each replica that lacks it
  std::uint64_t next_entry_id_ = 1;
  std::vector<std::unique_ptr<Peer>> peers_;  // last: their coroutines use all of the above
};

}  // namespace mendfs::replication
