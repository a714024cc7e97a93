// The systemd timer of `mend mirror --every`.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "env/loop.h"

namespace mendfs::mend {

struct TimerUnits {
  std::string name;  // of both, without the ending. It depends on the two folders alone
  std::string service;
  std::string timer;
};
/// Pure. Each word of `command` reaches the program as it is.
TimerUnits make_timer_units(const std::string& source, const std::string& target,
                            const std::vector<std::string>& command, Duration every);

/// It replaces an earlier one, and its first run begins at once.
Result<void> install_timer(const TimerUnits& units);
Result<void> remove_timer(const TimerUnits& units);

}  // namespace mendfs::mend
