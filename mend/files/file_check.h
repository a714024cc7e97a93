// Looks at all copies of a file, on the dataservers that have them. Loop thread only.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "mend/base/servers.h"
#include "mend/files/copies.h"

namespace mendfs::mend {

struct CheckedFile {
  LocatedFile file;
  std::vector<BlockCopies> blocks;     // by their first block, without holes
  std::map<Slot, std::string> silent;  // dataservers that gave no answer, and why
  std::set<Slot> refusing = {};        // they know a later state of the file than the metadata, and serve no read of it
};

/// Has every copy read and verified. A copy that looks wrong is looked at again a moment later: a write that has not
/// reached it yet is no damage.
Task<Result<CheckedFile>> check_copies(Servers* servers, std::string path);

struct Mended {
  std::uint64_t count = 0;
  std::string failure;  // the last one; empty: all servers did what they could
};
/// Has each copy that is damaged, missing or old fetched from another holder.
Task<Mended> mend_copies(Servers* servers, CheckedFile checked);

}  // namespace mendfs::mend
