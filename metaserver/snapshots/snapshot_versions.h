// The files that have had the subject's path in snapshots, as far as its user could read them. Loop thread only.
#pragma once

#include <vector>

#include "metaserver/undo/subject.h"
#include "protocol/meta/folder.h"

namespace mendfs::metaserver {

enum class WhichVersions { All, Different };  // from the file that has the path now

/// The path is followed in each snapshot from the nearest folder that is still there, but from none above the
/// request's top. So a file is found after its folder was renamed, and after it was deleted.
Result<std::vector<protocol::TrashEntry>> snapshot_versions(Subject& subject, WhichVersions which);

}  // namespace mendfs::metaserver
