// The systemd timer of `mend mirror --every`.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "env/loop.h"

namespace mendfs::mend {

struct TimerUnits {
  std::string name;  // of both, without the ending. It depends on the two paths alone
  std::string service;
  std::string timer;
};
/// Pure. Each word of `command` reaches the program as it is.
TimerUnits make_timer_units(const std::string& source, const std::string& target,
                            const std::vector<std::string>& command, Duration every);

/// Pure. Whether two services from make_timer_units() mirror the same folders, however their paths are spelled.
/// Requires: the source and the target are the last two words of the command.
bool is_same_mirror(const std::string& service, const std::string& other);

/// Replaces all earlier timers of the same mirror. The first run begins at once.
Result<void> install_timer(const TimerUnits& units);
Result<void> remove_timer(const TimerUnits& units);

}  // namespace mendfs::mend
