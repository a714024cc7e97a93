// MetadataGuard: decides when a store saves how far the metadata has come. By these numbers a metaserver finds out that
// it is older than the data (docs/internals/protocol.md, "Terms and adoption").
//
// Heartbeats raise them in the superblock's memory. They only have to keep up with the data, so a disk that stores
// nothing is left alone. Loop thread only.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>

#include "base/error.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "env/mutex.h"
#include "env/task.h"

namespace mendfs::replication {

class MetadataGuard {
 public:
  /// `on_failure` hears of each save that has failed.
  MetadataGuard(Env& env, store::BlockStore& store, std::function<void(const Error&)> on_failure);

  /// Begins a save if one is due. Call it after each heartbeat, and now and then in case they have stopped.
  void look();
  /// The index is saved once it has reached this one, also if nothing is stored.
  void need(std::uint64_t index) { needed_index_ = index; }
  /// Makes up for the saves that were put off while nothing was stored. It waits only then, and a save that fails holds
  /// nobody up: a full disk must still take deletions. Call it before any check that a wait could make untrue.
  Task<void> before_write();

  /// Saves the whole superblock now.
  Task<Result<void>> save();
  bool is_saved() const { return told() == saved_; }

 private:
  /// Each of them only rises.
  struct Told {
    std::uint64_t metadata_index = 0;
    InodeNumber inode_high = 0;
    std::uint64_t lists = 0;
    auto operator<=>(const Told&) const = default;
  };

  Told told() const;
  Task<Result<void>> write();
  Task<void> write_beside();

  Env& env_;
  store::BlockStore& store_;
  std::function<void(const Error&)> on_failure_;
  Told saved_;
  Told wanted_;
  std::uint64_t needed_index_ = 0;
  store::Position log_end_ = 0;  // at the last look
  Time busy_until_ = Time::min();
  Time next_save_ = Time::min();
  bool is_put_off_ = false;
  Mutex writing_;
  Scope scope_;
};

}  // namespace mendfs::replication
