// What started this process and may wait until it serves: systemd, for services of Type=notify (sd_notify(3)).
#pragma once

namespace mendfs {

/// This process has started well. Whoever started it goes on, if it waits; again it means nothing. Any thread.
void tell_service_manager();

}  // namespace mendfs
