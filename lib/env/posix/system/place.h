// Names the place where a process runs: this machine and its directory.
#pragma once

#include <string>

namespace mendfs {

/// Different for a copy of the directory, and for the same path on another machine. The directory need not exist yet.
std::string place_of(const std::string& directory);

}  // namespace mendfs
