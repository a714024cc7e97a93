// `mend checkpoint restore --copy list`: the automatic metadata backups that the dataservers store.
#pragma once

#include <vector>

#include "mend/base/command.h"
#include "mend/base/servers.h"

namespace mendfs::mend {

/// Asks the dataservers `named`, and all others that these know. It needs no metaserver, and changes nothing.
Task<Outcome> list_metadata_backups(Servers* servers, std::vector<Address> named);

}  // namespace mendfs::mend
