#include "mend/sites/timer.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <filesystem>
#include <string_view>
#include <utility>

#include "block/checksum.h"
#include "env/posix/system/whole_file.h"
#include "mend/base/local_file.h"
#include "mend/host/this_host.h"
#include "mend/sites/other_site.h"

namespace mendfs::mend {
namespace {

constexpr const char* kTimerUnitsFolder = "/etc/systemd/system/";
/// The package gives each unit named mendfs-* the user and the limits of a server.
constexpr std::string_view kTimerPrefix = "mend-mirror-";

std::string unit_path(const std::string& unit) { return kTimerUnitsFolder + unit; }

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

/// Takes the last quoted word off `line`, and returns it with its escapes. No such word has a quote inside.
std::string_view take_last_word(std::string_view& line) {
  line = line.substr(0, line.rfind('"'));
  const std::size_t quote = line.rfind('"');
  if (quote == std::string_view::npos) return std::exchange(line, {}).substr(0, 0);
  return std::exchange(line, line.substr(0, quote)).substr(quote + 1);
}

std::string_view command_line_of(std::string_view service) {
  service.remove_prefix(std::min(service.find("ExecStart="), service.size()));
  return service.substr(0, service.find('\n'));
}

/// Returns the names of the installed timers that run the same mirror as `units`.
std::vector<std::string> find_timers(const TimerUnits& units) {
  std::vector<std::string> names;
  std::error_code failure;
  for (std::filesystem::directory_iterator entry(kTimerUnitsFolder, failure), end; entry != end;
       entry.increment(failure)) {
    const std::string name = entry->path().stem();
    if (!name.starts_with(kTimerPrefix) || entry->path().extension() != ".timer") continue;
    const Result<std::string> service = read_whole(unit_path(name + ".service"));
    if (name == units.name || (service.ok() && is_same_mirror(*service, units.service))) names.push_back(name);
  }
  return names;
}

Result<void> remove_units(const std::string& name) {
  const std::string timer = name + ".timer";
  const HostWorker worker(false);
  MENDFS_TRY_VOID(worker.run({"systemctl", "disable", "--quiet", "--now", timer}, "the timer has not stopped"));
  // A last run that has failed would keep the host "degraded".
  (void)worker.run({"systemctl", "reset-failed", name + ".*"}, "");
  for (const std::string& unit : {timer, name + ".service"}) MENDFS_TRY_VOID(remove_local_file(unit_path(unit)));
  return worker.run({"systemctl", "daemon-reload"}, "systemd still knows the timer");
}

}  // namespace

TimerUnits make_timer_units(const std::string& source, const std::string& target,
                            const std::vector<std::string>& command, Duration every) {
  TimerUnits units;
  units.name = fmt::format("{}{:08x}", kTimerPrefix, checksum64(bytes_of(source + '\0' + target)) >> 32);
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

bool is_same_mirror(const std::string& service, const std::string& other) {
  std::string_view one = command_line_of(service);
  std::string_view two = command_line_of(other);
  const auto have_same_last_word = [&] { return is_same_site_path(take_last_word(one), take_last_word(two)); };
  const bool has_same_target = have_same_last_word();
  return has_same_target && have_same_last_word();
}

Result<void> install_timer(const TimerUnits& units) {
  const std::string timer = units.name + ".timer";
  MENDFS_TRY_VOID(write_whole(unit_path(units.name + ".service"), units.service, FileRights()));
  MENDFS_TRY_VOID(write_whole(unit_path(timer), units.timer, FileRights()));
  const HostWorker worker(false);
  MENDFS_TRY_VOID(worker.run({"systemctl", "enable", "--quiet", timer}, "the timer is not enabled"));
  MENDFS_TRY_VOID(worker.run({"systemctl", "restart", timer}, "the timer has not started"));
  for (const std::string& name : find_timers(units))
    if (name != units.name) MENDFS_TRY_VOID(remove_units(name));
  return worker.run({"systemctl", "start", "--no-block", units.name + ".service"}, "the first run has not started");
}

Result<void> remove_timer(const TimerUnits& units) {
  const std::vector<std::string> names = find_timers(units);
  if (names.empty())
    return Error{ErrorCode::Refused, "this host has no timer for these two folders: see systemctl list-timers"};
  for (const std::string& name : names) MENDFS_TRY_VOID(remove_units(name));
  return {};
}

}  // namespace mendfs::mend
