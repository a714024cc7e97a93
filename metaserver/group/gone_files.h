// The list of files that came back by a restored checkpoint without their data: a text file in the metaserver's
// directory, with one path a line. Control characters stand there as '?'. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "answers/checkpoints.h"
#include "env/disk.h"
#include "env/task.h"

namespace mendfs::metaserver {

/// Begins a new list.
Result<void> forget_gone_files(Disk& disk);
/// They survive a power cut when it ends.
Task<Result<void>> add_gone_files(Disk& disk, std::vector<std::string> paths);

/// A part of the list, from its beginning if `from` is 0.
Result<answers::GonePage> read_gone_files(Disk& disk, std::uint64_t from);

}  // namespace mendfs::metaserver
