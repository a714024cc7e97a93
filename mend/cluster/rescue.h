// Brings the metadata back from the dataservers' rescue copies, after all metaservers have lost their disks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "mend/base/servers.h"

namespace mendfs::mend {

/// Returns when `metaserver`, which has no filesystem, has stored the wish. It goes on by itself, and waits until all
/// dataservers answer. One of `dataservers` must answer now. Changes after `until`, in nanoseconds, are left out.
/// `copy` names the one to take in place of the newest.
Task<Result<void>> begin_restore_from_dataservers(Servers* servers, Address metaserver,
                                                  std::vector<Address> dataservers,
                                                  std::optional<std::int64_t> until = std::nullopt,
                                                  std::string copy = {});
/// Returns when that metaserver serves, or has given up. Prints what it waits for, and how old the copy is.
Task<Result<void>> await_restore_from_dataservers(Servers* servers, Address metaserver);

}  // namespace mendfs::mend
