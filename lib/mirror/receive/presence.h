// While a receiver changes a folder, it notes every few seconds that it still does. So the next one can tell what an
// interrupted run has changed from what people changed afterwards. It also watches the folder's lock. Loop thread only.
#pragma once

#include "mirror/base/folder.h"

namespace mendfs::mirror {

class Presence {
 public:
  explicit Presence(Folder& folder) : folder_(folder) {}

  /// Goes on until the object is destroyed.
  Task<Result<void>> begin();
  /// Fails once the lock is lost, so another run may be at work.
  Result<void> check() const { return state_; }

 private:
  Task<void> keep_noting();

  Folder& folder_;
  Result<void> state_;
  Scope scope_;  // last: its coroutine uses all of the above
};

/// For a run that has failed: after a long wait for the metaserver, its last changes are much later than its last note.
/// Gives up after a few seconds, so that the run ends while the metaserver is down.
Task<void> note_last_presence(Folder& folder);

/// Returns whether somebody has changed the folder well after the last receiver was present. `base` may be 0.
Task<Result<bool>> was_changed_in_absence(Folder& folder, InodeNumber base);

}  // namespace mendfs::mirror
