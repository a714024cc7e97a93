// Writes a snapshot as a stream: all of it, or its changes since another one. Loop thread only.
#pragma once

#include <optional>

#include "mirror/base/folder.h"
#include "mirror/base/paths.h"
#include "mirror/base/wire.h"

namespace mendfs::mirror {

struct Sending {
  Snapshot snapshot;
  std::optional<Snapshot> base = {};
  PathSet whole = {};  // what the target's base lacks
  std::optional<Position> from = {};
  bool is_check = false;
  bool wants_total = false;
};

/// Writes from Head to End. Its report names the files that could not be read.
Task<Result<Report>> send_stream(Folder& folder, Wire& wire, Sending sending);

}  // namespace mendfs::mirror
