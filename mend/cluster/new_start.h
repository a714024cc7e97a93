// A metaserver starts anew with metadata that is older than the data: after a restore, or a recovery.
#pragma once

#include <cstdint>
#include <optional>

#include "mend/base/servers.h"

namespace mendfs::mend {

/// Returns the epoch in which a metaserver serves, or nothing while none does.
Task<std::optional<std::uint64_t>> ask_epoch(Servers* servers);
/// Returns when the metaserver serves again. Prints what it waits for, since the operator may have to act.
Task<void> await_start(Servers* servers, std::uint64_t epoch_before);
/// Prints the files that the metaserver has found deleted. They may be many, so they are printed as they come.
Task<Result<void>> print_gone(Servers* servers);

}  // namespace mendfs::mend
