// /share/TOKEN/PATH: what a link lets its visitors read (docs/using/sharing.md).
#pragma once

#include "gateway/site/home.h"

namespace mendfs::gateway {

void add_link_routes(Routes& routes, Tree& tree, Uploads& uploads);

}  // namespace mendfs::gateway
