// What the disk of a simulated member must have, by the stores that its Replica has called done. Only checks use it:
// the member itself has its files on a SimDisk, and each start compares the two.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "metaserver/raft/raft.h"

namespace mendfs::sim {

struct DeviceImage {
  raft::HardState state = {};
  raft::SnapshotMark base = {};  // the log goes on after it
  std::vector<raft::Entry> entries = {};

  void apply(const raft::Store& store);
  raft::Index last() const { return base.last.index + entries.size(); }
  /// Requires: it is that of an entry, or of the base.
  raft::EntryId id_at(raft::Index index) const;
  bool has(raft::EntryId id) const;
  raft::Configuration configuration() const;
  /// Whether the log has all that was acknowledged.
  bool is_whole() const { return id_at(last()) >= state.acknowledged; }
};

class DeviceRecord {
 public:
  void add(raft::Store store) { under_way_.push_back(std::move(store)); }
  /// The stores up to this one are done.
  void finish(std::uint64_t number);
  /// A start has found this. Returns what is wrong with it; empty: nothing.
  std::string start(DeviceImage found);

  /// What survives a power cut.
  DeviceImage& image() { return image_; }
  const DeviceImage& image() const { return image_; }
  /// Whether the disk has exactly that.
  bool is_certain() const { return under_way_.empty(); }
  /// All that the next start may go by.
  std::vector<raft::Configuration> configurations() const;

 private:
  DeviceImage image_;
  std::deque<raft::Store> under_way_;
};

}  // namespace mendfs::sim
