// What the dashboard asks: events, locks, charts, checkpoints, and where the blocks of a file are. With `with_lab`,
// also for damage.
#pragma once

#include "gateway/site/backend.h"
#include "gateway/site/history.h"

namespace mendfs::gateway {

/// The backend and the history outlive the routes.
void add_dashboard_routes(Routes& routes, Backend& backend, const History& history, bool with_lab);

}  // namespace mendfs::gateway
