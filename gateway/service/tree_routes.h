// The caller's home, or without an account the whole tree, under /fs/PATH:
//
//   GET, HEAD     a file, or a range of it; of a folder: a page of its entries as JSON (?limit=N&after=CURSOR)
//   PUT           the body becomes the file, in one step
//   DELETE        a file or an empty folder
//   MKCOL         makes a folder
//   MOVE          renames to the path in the field Destination; "Overwrite: F" keeps what is there
//
// The last three are those of WebDAV (RFC 4918). Conditions (files/condition.h) work with all methods.
#pragma once

#include "gateway/files/tree.h"
#include "gateway/files/upload.h"
#include "gateway/site/routes.h"

namespace mendfs::gateway {

/// The arguments outlive the routes.
void add_tree_routes(Routes& routes, Tree& tree, Uploads& uploads);

}  // namespace mendfs::gateway
