// Which metaservers `mend` talks to: all, or some, of one group. The first clue counts: --metaserver, --at, the
// variable MENDFS_METASERVER, the mount that the current folder lies in, the filesystem that this host has joined,
// port 1111 of this machine.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "env/network.h"

namespace mendfs::mend {

constexpr const char* kVariable = "MENDFS_METASERVER";

struct Clues {
  std::vector<Address> metaservers;  // --metaserver; empty: not given
  std::string path;                  // --at; empty: not given
  std::string variable;              // MENDFS_METASERVER; empty: not set
  std::vector<Address> known;        // cli::KnownMetaservers
};

struct Found {
  std::vector<Address> addresses;  // one at least
  std::string source;              // where they are from, as a part of a sentence
};

/// What the mount that `path` lies in says; nothing when that is no mendfs.
using AskMount = std::function<Result<std::optional<std::string>>(const std::string& path)>;

/// Pure but for `ask_mount`.
Result<Found> find_metaservers(const Clues& clues, const AskMount& ask_mount);

/// Asks the kernel for the extended attribute in which a mount names its metaservers.
Result<std::optional<std::string>> metaservers_of_mount(const std::string& path);

}  // namespace mendfs::mend
