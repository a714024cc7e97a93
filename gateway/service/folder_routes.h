// /api/du, /api/trash, /api/versions and /api/snapshots (docs/using/undo.md), for each user within the home.
#pragma once

#include "gateway/files/tree.h"
#include "gateway/files/upload.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

/// `tree` and `uploads` outlive the routes.
void add_folder_routes(Routes& routes, Tree& tree, Uploads& uploads);

}  // namespace mendfs::gateway
