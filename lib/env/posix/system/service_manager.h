// What started this process and may wait until it serves: systemd, for services of Type=notify (sd_notify(3)).
#pragma once

#include <chrono>

namespace mendfs {

/// This process has started well. Whoever started it goes on, if it waits; again it means nothing. Any thread.
void tell_service_manager();

/// Lets the service manager go on after `wait_max` if tell_service_manager() has not been called by then. Logins at
/// boot wait for the servers, and opening a store can take hours or hang on a bad disk. A start that fails sooner is
/// still reported as a failure. Call this before the first access to the disk.
void limit_service_manager_wait(std::chrono::milliseconds wait_max = std::chrono::seconds(5));

}  // namespace mendfs
