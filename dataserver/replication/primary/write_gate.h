// WriteGate: whether the primary of a range may take a write now. It changes nothing, so a refusal leaves no trace.
// Loop thread only.
#pragma once

#include <cstdint>

#include "base/error.h"
#include "dataserver/replication/base/licence.h"
#include "dataserver/replication/base/node.h"
#include "dataserver/replication/base/write_window.h"
#include "dataserver/replication/primary/replica_set.h"
#include "env/task.h"
#include "protocol/block/write_data.h"

namespace mendfs::replication {

class WriteGate {
 public:
  /// The arguments outlive this object.
  WriteGate(Node& node, Range range, const WriteWindow& window, const Licence& licence, const ReplicaSet& replicas)
      : node_(node),
        range_(range),
        list_(node.list_number(range)),
        window_(window),
        licence_(licence),
        replicas_(replicas) {}

  /// Call it once.
  void open(std::uint64_t term);
  /// A closed gate never opens again.
  void close() { is_closed_ = true; }

  /// Returns 0 until the gate is opened.
  std::uint64_t term() const { return term_; }
  /// Returns the number of the range's list under which this server is its primary.
  std::uint64_t list() const { return list_; }

  Result<void> check_not_closed() const;
  /// Checks that the write is for this range, and neither late nor from a fenced session.
  Result<void> check_request(const protocol::WriteRequest& request) const;
  /// Checks all that does not depend on the write: the term, the write lease and the state of the replicas.
  Result<void> check_ready() const;
  /// Waits until check_ready() succeeds, for kReadyWait at most, and returns its result.
  Task<Result<void>> until_ready();

 private:
  Node& node_;
  Range range_;
  std::uint64_t list_;
  const WriteWindow& window_;
  const Licence& licence_;
  const ReplicaSet& replicas_;
  std::uint64_t term_ = 0;
  bool is_closed_ = false;
};

}  // namespace mendfs::replication
