// How many files and connections a program may have open at the same time.
#pragma once

#include "base/error.h"

namespace mendfs {

/// Makes it as many as the system allows: the usual limit, 1024, is there for programs that use select(). An error when
/// even these are too few for any program of ours.
Result<void> raise_open_files_limit();

}  // namespace mendfs
