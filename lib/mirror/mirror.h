// A second site: what `mend mirror`, `send`, `receive` and `snapshot rollback` do (docs/decisions/0043-mirrors.md).
// Paths are from the root of the filesystem. Each call may be ended at any moment, and is then simply made again.
// Errors have whole sentences. Loop thread only.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/filesystem.h"
#include "mirror/base/wire.h"
#include "mirror/receive/rollback.h"

namespace mendfs::mirror {

/// One end of a mirror. It returns the report of each stream. The two ends have the same wishes, and one is the source.
Task<Result<std::vector<Report>>> run_end(Loop& loop, client::Filesystem& files, Wire& wire, Hello own);

/// `since` may be empty.
Task<Result<Report>> send(Loop& loop, client::Filesystem& files, Wire& wire, Hello own, std::string snapshot,
                          std::string since);
Task<Result<Report>> receive(Loop& loop, client::Filesystem& files, Wire& wire, Hello own);

/// Calls `on_saved` with the name of the snapshot that has the present, before it changes anything.
Task<Result<RolledBack>> rollback(Loop& loop, client::Filesystem& files, std::string path, std::string snapshot,
                                  std::function<void(const std::string&)> on_saved);

}  // namespace mendfs::mirror
