// The command line of fuseclient.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "base/logger.h"
#include "env/network.h"
#include "fuseclient/system/mount_options.h"

namespace mendfs::fuse {

struct Options {
  std::string mountpoint;
  std::vector<Address> metaservers;
  std::vector<Address> dataservers;
  MountOptions mount;
  std::vector<std::string> option_lists;  // of which `mount` was made
  bool foreground = false;
  LogLevel log_level = LogLevel::Info;
  std::string log_file;  // absolute; empty: standard error, or in the background log_place.h
  std::string key_file;  // absolute; empty: not named
  std::string pid_file;  // absolute; empty: none
};

/// The options, or the code to exit with: help was printed, or what is wrong was said.
std::variant<Options, int> parse_options(int argc, const char* const* argv);

}  // namespace mendfs::fuse
