// The dataserver's command line: dataserver <index> <port> <port> ..., or dataserver --join <metaserver> <port>.
#pragma once

#include <optional>
#include <string>

#include "base/logger.h"
#include "dataserver/process/data_process.h"

namespace mendfs::dataserver {

struct Options {
  ProcessOptions process;
  LogLevel log_level = LogLevel::Info;
  std::string log_file;  // empty: standard error
  std::string key_file;  // empty: not named
  std::optional<Address> plain;
};

/// Fills `options`; or answers the exit code to end with, when all was said already (help, version, a wrong line).
std::optional<int> parse_options(int argc, const char* const* argv, Options& options);

}  // namespace mendfs::dataserver
