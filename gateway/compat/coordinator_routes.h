// A coordinator and its storage nodes, as clients of such systems expect them (docs/using/other-protocols.md): files by
// their IDs, and one port for each dataserver.
#pragma once

#include <cstdint>

#include "gateway/site/backend.h"

namespace mendfs::gateway {

/// The backend outlives the routes.
void add_coordinator_routes(Routes& routes, Backend& backend);
/// Of the port that stands for the dataserver of this slot. It answers 503 while that is away.
void add_node_routes(Routes& routes, Backend& backend, std::uint32_t slot);

}  // namespace mendfs::gateway
