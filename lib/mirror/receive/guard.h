// Keeps a receiver from removing what somebody else has written at the target. A file may go if the base snapshot has
// its bytes, or if a receiver has made it. Loop thread only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "mirror/base/folder.h"

namespace mendfs::mirror {

/// Waits until nobody has the file open for writing, and returns it as it is then. It fails with Unavailable when a
/// dead writer's session would have ended.
Task<Result<SeenFile>> see_when_closed(Folder& folder, SeenFile file);

/// Fails with Refused if the file no longer has the bytes that it had when it was seen.
Task<Result<void>> check_unwritten(Folder& folder, SeenFile seen);

/// A name of the folder that receives.
struct Replaced {
  InodeNumber parent = 0;
  std::string name;
  MaybeFile live;
  MaybeFile before;                 // in the base snapshot
  std::vector<FileState> own = {};  // an interrupted run may have left a file with one of these
};

/// Removes it with all below it, for good. It fails with Refused at the first file that must stay.
Task<Result<void>> remove_replaced(Folder& folder, Replaced replaced);

}  // namespace mendfs::mirror
