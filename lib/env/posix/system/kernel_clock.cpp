#include "env/posix/system/kernel_clock.h"

#include <sys/timex.h>

namespace mendfs {

/// adjtimex(2), asked without changing anything.
ClockSync kernel_clock_sync() {
  timex state{};
  const int answer = ::adjtimex(&state);
  ClockSync sync;
  sync.is_kept_right = answer >= 0 && answer != TIME_ERROR && (state.status & STA_UNSYNC) == 0;
  const double units_per_ms = (state.status & STA_NANO) != 0 ? 1e6 : 1e3;
  sync.offset_ms = static_cast<double>(state.offset) / units_per_ms;
  sync.error_ms_max = static_cast<double>(state.maxerror) / 1e3;
  return sync;
}

}  // namespace mendfs
