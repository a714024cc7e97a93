// The changes with which attributes were set, as far as they may not be durable. Nobody repeats these if a power cut of
// the metaserver takes them, so a sync has to say so. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "client/session/meta_client.h"
#include "env/task.h"

namespace mendfs::client {

class UnsyncedAttributes {
 public:
  void add(const Change& change);
  void forget_durable(const MetaClient& meta);
  bool are_durable(const MetaClient& meta) const;
  /// The change that is most in doubt, or an empty one.
  Change oldest() const;

  /// Makes them durable. Io if one was lost, and again each time until forget_loss().
  Task<Result<void>> sync(MetaClient& meta);
  /// Call it when the program gets the error: a sync that is cancelled must leave it for the next one.
  void forget_loss() { lost_.reset(); }

 private:
  // A power cut takes the end of the log, so the last change of an epoch stands for all of that epoch.
  std::map<std::uint64_t, std::uint64_t> last_by_epoch_;
  std::optional<Change> lost_;
};

}  // namespace mendfs::client
