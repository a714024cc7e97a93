#include "mend/sites/timer.h"

#include <fmt/core.h>
#include <unistd.h>

#include <cctype>
#include <chrono>

#include "block/checksum.h"
#include "env/posix/system/whole_file.h"
#include "mend/base/local_file.h"
#include "mend/host/this_host.h"

namespace mendfs::mend {
namespace {

std::string unit_path(const std::string& unit) { return "/etc/systemd/system/" + unit; }

/// systemd takes % and $ for its own after it has read the escapes, so those two are doubled.
std::string quoted_for_systemd(const std::string& word) {
  std::string quoted = "\"";
  for (const char letter : word) {
    const auto byte = static_cast<unsigned char>(letter);
    if (letter == '%' || letter == '$')
      quoted.append(2, letter);
    else if (std::isalnum(byte) != 0 || std::string_view("/:@._- ").find(letter) != std::string_view::npos)
      quoted += letter;
    else
      quoted += fmt::format("\\x{:02x}", byte);
  }
  return quoted + '"';
}

}  // namespace

TimerUnits make_timer_units(const std::string& source, const std::string& target,
                            const std::vector<std::string>& command, Duration every) {
  TimerUnits units;
  // The package gives each unit named mendfs-* the user and the limits of a server.
  units.name = fmt::format("mend-mirror-{:08x}", checksum64(bytes_of(source + '\0' + target)) >> 32);
  std::string line;
  for (const std::string& word : command) line += (line.empty() ? "" : " ") + quoted_for_systemd(word);
  units.service = fmt::format(
      "[Unit]\nDescription=mendfs mirror\nWants=network-online.target\nAfter=network-online.target\n\n"
      "[Service]\nType=oneshot\nUser=root\nExecStart={}\n",
      line);
  units.timer = fmt::format(
      "[Unit]\nDescription=mendfs mirror\n\n[Timer]\nOnBootSec=60\nOnUnitActiveSec={}\nAccuracySec=1\n\n"
      "[Install]\nWantedBy=timers.target\n",
      every / std::chrono::seconds(1));
  return units;
}

Result<void> install_timer(const TimerUnits& units) {
  const std::string timer = units.name + ".timer";
  MENDFS_TRY_VOID(write_whole(unit_path(units.name + ".service"), units.service, FileRights()));
  MENDFS_TRY_VOID(write_whole(unit_path(timer), units.timer, FileRights()));
  const HostWorker worker(false);
  MENDFS_TRY_VOID(worker.run({"systemctl", "enable", "--quiet", timer}, "the timer is not enabled"));
  MENDFS_TRY_VOID(worker.run({"systemctl", "restart", timer}, "the timer has not started"));
  return worker.run({"systemctl", "start", "--no-block", units.name + ".service"}, "the first run has not started");
}

Result<void> remove_timer(const TimerUnits& units) {
  const std::string timer = units.name + ".timer";
  if (::access(unit_path(timer).c_str(), F_OK) != 0)
    return Error{ErrorCode::Refused, "this host has no timer for these two folders: see systemctl list-timers"};
  const HostWorker worker(false);
  MENDFS_TRY_VOID(worker.run({"systemctl", "disable", "--quiet", "--now", timer}, "the timer has not stopped"));
  // A last run that has failed would keep the host "degraded".
  (void)worker.run({"systemctl", "reset-failed", units.name + ".*"}, "");
  for (const std::string& unit : {timer, units.name + ".service"}) MENDFS_TRY_VOID(remove_local_file(unit_path(unit)));
  return worker.run({"systemctl", "daemon-reload"}, "systemd still knows the timer");
}

}  // namespace mendfs::mend
