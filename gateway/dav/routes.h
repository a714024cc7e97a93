// WebDAV, classes 1 and 2 (RFC 4918): the caller's home under /dav/ (docs/using/webdav.md).
#pragma once

#include "gateway/files/upload.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway::dav {

/// The arguments outlive the routes, which own the locks.
void add_routes(Routes& routes, Tree& tree, Uploads& uploads);

}  // namespace mendfs::gateway::dav
