// Renames and hard links pass through here. A file or folder that arrives in a folder with more copies is migrated to
// that folder's settings. A move never lowers copies. Loop thread only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "env/future.h"
#include "env/task.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/migrate/follower.h"
#include "metaserver/placement/lowerings.h"

namespace mendfs::metaserver {

class MoveGate {
 public:
  MoveGate(Leading& leading, Lowerings& lowerings, Follower& follower)
      : leading_(leading), lowerings_(lowerings), follower_(follower) {}

  /// Works like Submitter::submit(). A moved folder has its new settings durably before the answer. Pass a repeated
  /// request with its `known` outcome: the previous leader may have stopped before it changed the settings.
  Task<Result<Outcome>> submit(Command::Body request, std::optional<Outcome> known);
  /// A rollback gives a file the copies that it had in the snapshot, and its folder may have more by now.
  void note_rollback_of(InodeNumber file) { follower_.raise_copies(file); }

 private:
  struct Arrival {
    InodeNumber folder = 0;
    std::string name;
    // What gets the name: the linked inode, or for a rename the old folder and name.
    InodeNumber from = 0;
    std::optional<std::string> from_name = {};
  };
  static std::vector<Arrival> arrivals_of(const Command::Body& request);

  Task<void> carry_out(Command::Body request, std::optional<Outcome> known, Promise<Result<Outcome>> answer);
  Task<void> protect(Arrival arrival);
  Task<Result<void>> adapt(Arrival arrival);

  Leading& leading_;
  Lowerings& lowerings_;
  Follower& follower_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
