// How many copies files have: set for a folder, and inherited by what is made in it. What is there already follows
// (follower.h). Loop thread only.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/placement/lowerings.h"
#include "metaserver/placement/pool_keeper.h"

namespace mendfs::metaserver {

/// What a setting is good for, in words.
struct Protection {
  std::string survives;  // "survives the loss of 2 hosts for reading, 1 for writing"; on one host it counts servers
  std::string warning;   // the risk, if there are more copies than hosts
};

class RedundancyKeeper {
 public:
  /// `copies_mutex`: that of the ServerKeeper.
  RedundancyKeeper(Leading& leading, PoolKeeper& pools, Lowerings& lowerings, Mutex& copies_mutex)
      : leading_(leading), pools_(pools), lowerings_(lowerings), copies_mutex_(copies_mutex) {}

  /// Of a file, as it is kept now; of a folder, as it is set.
  Result<StorageSetting> of(InodeNumber inode) { return storage_setting_of(leading_.names, inode); }
  /// With the hosts that there are now.
  Result<Protection> protection_by(const Redundancy& redundancy);
  /// What is not named stays, as far as it can. Setting what is set already has files follow that came from elsewhere.
  struct Wanted {
    std::optional<std::uint64_t> block_size = {};
    std::optional<std::uint64_t> copy_count = {};
    std::optional<std::uint64_t> write_min = {};
    std::optional<std::uint64_t> stripe_size = {};
    SettingValues inherited = {};
  };
  /// Without `from`, an administrator is asking.
  Task<Result<StorageSetting>> set(InodeNumber folder, Wanted wanted, std::optional<Lowerings::Inheritance> from = {});

  /// The same as extended attributes (protocol::is_storage_setting).
  Result<std::string> attribute(InodeNumber inode, std::string_view name);
  /// Whoever asks twice gets the same.
  Task<Result<Outcome>> set_attribute(protocol::SetXattrRequest request);

 private:
  Leading& leading_;
  PoolKeeper& pools_;
  Lowerings& lowerings_;
  Mutex& copies_mutex_;
};

}  // namespace mendfs::metaserver
