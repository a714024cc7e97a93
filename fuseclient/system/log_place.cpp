#include "fuseclient/system/log_place.h"

#include <fmt/core.h>
#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

namespace mendfs::fuse {
namespace {

/// With what is added to it, a name of 255 bytes at most.
constexpr std::size_t kMountpointKept = 200;

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? std::string() : std::string(value);
}

/// mount(8) starts the mount of a user without the user's environment.
std::string home_folder() {
  const std::string named = variable("HOME");
  if (!named.empty()) return named;
  const passwd* const entry = ::getpwuid(::geteuid());
  return entry == nullptr ? "" : entry->pw_dir;
}

}  // namespace

User this_user() { return {::geteuid() == 0, home_folder(), variable("XDG_STATE_HOME")}; }

Result<std::string> default_log_file(std::string_view mountpoint, const User& user) {
  std::string folder = "/var/log/mendfs";
  if (!user.is_root) {
    // The specification has relative paths ignored.
    const bool has_state_home = user.state_home.starts_with('/');
    if (!has_state_home && !user.home.starts_with('/'))
      return Error{ErrorCode::InvalidArgument, "there is no $HOME for the log; name a file: --log-file FILE"};
    folder = (has_state_home ? user.state_home : user.home + "/.local/state") + "/mendfs";
  }
  mountpoint.remove_prefix(std::min(mountpoint.find_first_not_of('/'), mountpoint.size()));
  if (mountpoint.size() > kMountpointKept) mountpoint.remove_prefix(mountpoint.size() - kMountpointKept);
  std::string name(mountpoint);
  std::replace(name.begin(), name.end(), '/', '-');
  return fmt::format("{}/fuseclient-{}.log", folder, name);
}

Result<void> make_folder_of(const std::string& log_file) {
  const std::filesystem::path folder = std::filesystem::path(log_file).parent_path();
  std::error_code problem;
  std::filesystem::create_directories(folder, problem);
  if (!problem) return {};
  return Error{ErrorCode::InvalidArgument, fmt::format("cannot make {} for the log: {}; name a file: --log-file FILE",
                                                       folder.string(), problem.message())};
}

}  // namespace mendfs::fuse
