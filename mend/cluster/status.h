// The metaserver's ring.status(), with what the dataservers themselves know better.
#pragma once

#include "rpc/value.h"

namespace mendfs::mend {

/// The metaserver hears of a dataserver's numbers once a second. `now`, its node.status(), has them as they are. Pure.
void refresh(rpc::Struct& slot, const rpc::Struct& now);

}  // namespace mendfs::mend
