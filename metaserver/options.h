// The metaserver's command line: metaserver <port>, or metaserver --config <file> <index>.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "cli/redundancy.h"
#include "env/network.h"
#include "metaserver/placement/plan_options.h"

namespace mendfs::metaserver {

struct Options {
  Address known_as;                   // where others call it
  Address address;                    // to listen on
  std::vector<std::string> founders;  // all metaservers of its configuration file; none: it has none
  bool joins = false;
  std::string filesystem;  // that this host belongs to; empty: none
  std::string directory;   // the log and the state, made if missing
  LogLevel log_level = LogLevel::Info;
  std::string log_file;  // empty: standard error
  std::string key_file;  // empty: not named
  std::optional<Address> plain;
  bool hides_surfstore = false;
  bool has_lab = true;
  cli::Redundancy redundancy;  // of a new filesystem
  PlanOptions plan;
  unsigned checkpoint_minutes = 60;
  std::size_t checkpoints_kept = 24;
};

/// Fills `options`; or answers the exit code to end with, when all was said already (help, version, a wrong line).
std::optional<int> parse_options(int argc, const char* const* argv, Options& options);

}  // namespace mendfs::metaserver
