// See clock_sync.h.
#pragma once

#include "env/clock_sync.h"

namespace mendfs {

ClockSync kernel_clock_sync();

}  // namespace mendfs
