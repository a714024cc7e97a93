// The metaserver's command line: metaserver <port>, or metaserver --config <file> <index>.
#pragma once

#include <optional>
#include <string>

#include "base/logger.h"
#include "env/network.h"
#include "metaserver/service/meta_server.h"

namespace mendfs::metaserver {

struct Options {
  MetaServerOptions server;
  Address known_as;       // where others call it
  std::string directory;  // the log and the state, made if missing
  LogLevel log_level = LogLevel::Info;
  std::string log_file;  // empty: standard error
  std::string key_file;  // empty: not named
  std::optional<Address> plain;
};

/// Fills `options`; or answers the exit code to end with, when all was said already (help, version, a wrong line).
std::optional<int> parse_options(int argc, const char* const* argv, Options& options);

}  // namespace mendfs::metaserver
