// Decides which files a migration may give fewer copies or a lower write minimum. Loop thread only.
//
// A lowering covers what was below the folder when an administrator set it, and nothing that users move or restore
// there afterwards. Only the leader's memory lists those arrivals. Before the first of them, the leader therefore logs
// the folder's present settings again, which adds them to the former settings in its FollowingRecord. A later leader
// goes on with a lowering only if all former settings are stronger than the present ones, which proves that nothing has
// arrived. Otherwise it keeps all copies until an administrator sets the folder again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"

namespace mendfs::metaserver {

/// Returns true if `one` has fewer copies than `other`, or as many copies and a lower write minimum.
bool is_weaker(const Redundancy& one, const Redundancy& other);

/// Returns how a file is stored now, or how a folder is set.
Result<StorageSetting> storage_setting_of(Namespace& names, InodeNumber inode);

class Lowerings {
 public:
  explicit Lowerings(Leading& leading) : leading_(leading), changing_(leading.loop) {}

  /// What the migration of a folder may weaken.
  enum class Extent {
    Nothing,
    Files,    // its files, and the subfolders that had its former settings
    Tree,     // also the files in subfolders that have its present settings, since an administrator repeated these
    Unknown,  // a lowering was asked for, but only an earlier leader knew what has arrived since
  };
  Extent extent(InodeNumber folder);
  /// Whether the file or subfolder has arrived since the administrator began the lowering, and so stays as it is.
  bool is_exempt(InodeNumber folder, InodeNumber inode) const;

  /// Durably gives a folder these settings on behalf of an administrator. Weaker or repeated settings begin a lowering.
  Task<Result<Outcome>> set(InodeNumber folder, StorageSetting setting);
  /// What the migration of a folder has seen of a subfolder.
  struct Inheritance {
    InodeNumber parent = 0;
    StorageSetting seen;
  };
  /// Like set(), for a subfolder that its parent's migration has reached. It only continues the parent's lowering.
  /// It changes nothing if the subfolder has been moved or set since it was seen.
  Task<Result<Outcome>> inherit(InodeNumber folder, StorageSetting setting, Inheritance from);
  /// Durably gives a folder these settings if they have more copies than it has.
  Task<Result<void>> raise(InodeNumber folder, StorageSetting setting);
  /// Exempts a file or folder that gets a name in `folder` from the lowerings there and above. Call it before the name
  /// is logged.
  Task<Result<void>> protect(InodeNumber folder, InodeNumber inode);
  /// A subfolder's extent can be Unknown only because its parent's is. This makes that permanent. Otherwise the doubt
  /// would end with the parent's migration, or when the subfolder is moved.
  Task<Result<void>> log_doubt(InodeNumber folder);
  /// Ends the migration of the folder. `since` is that of its FollowingRecord.
  Task<Result<void>> end(InodeNumber folder, std::uint64_t since);

 private:
  /// A lowering of which this leader knows all arrivals.
  struct Known {
    Extent extent = Extent::Files;
    std::uint64_t begun = 0;  // by `clock_`; subfolders have the value of the folder that the administrator has set
    bool has_arrivals = false;
  };

  std::optional<FollowingRecord> record_of(InodeNumber folder);
  Extent logged_extent(InodeNumber folder);
  std::vector<InodeNumber> folders_from(InodeNumber folder);
  bool would_weaken(InodeNumber folder, InodeNumber inode);
  Task<Result<Outcome>> log_setting(InodeNumber folder, StorageSetting setting);
  Task<Result<Outcome>> log_lowering(InodeNumber folder, StorageSetting setting, Known lowering);
  Task<Result<void>> log_arrival(InodeNumber folder);

  Leading& leading_;
  std::map<InodeNumber, Known> known_;
  std::uint64_t clock_ = 0;  // orders the beginnings of lowerings and the arrivals
  std::map<InodeNumber, std::uint64_t> arrived_at_;
  Mutex changing_;  // held from reading a folder's settings until the new ones are applied
};

}  // namespace mendfs::metaserver
