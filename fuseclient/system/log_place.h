// Where a mount writes its log when the command line names no file.
#pragma once

#include <string>
#include <string_view>

#include "base/error.h"

namespace mendfs::fuse {

struct User {
  bool is_root = false;
  std::string home = {};        // $HOME, or where the system has it
  std::string state_home = {};  // $XDG_STATE_HOME
};
User this_user();

/// /var/log/mendfs for root, else mendfs/ in the user's folder for state (XDG Base Directory Specification). Each
/// mountpoint, an absolute path, has a file of its own. Pure.
Result<std::string> default_log_file(std::string_view mountpoint, const User& user);

/// Makes the folder of a log file that nobody has named.
Result<void> make_folder_of(const std::string& log_file);

}  // namespace mendfs::fuse
