// A quorum store with keys and files in chunks, as clients of such systems expect it (docs/using/other-protocols.md).
#pragma once

#include <string>

#include "gateway/site/backend.h"

namespace mendfs::gateway {

/// Each key has one of its own. It is the key, percent-encoded, if a file may be called so. A long one ends with a
/// digest behind a "+", which no encoded key has. Pure.
std::string file_name_of_key(const std::string& key);

/// The backend outlives the routes.
void add_key_routes(Routes& routes, Backend& backend);
void add_chunk_routes(Routes& routes, Backend& backend);
void add_node_list_routes(Routes& routes, Backend& backend);

}  // namespace mendfs::gateway
