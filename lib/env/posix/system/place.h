// Names the place where a process runs: this machine and its directory.
#pragma once

#include <string>

namespace mendfs {

/// Empty: it has none.
std::string host_name();
/// machine-id(5). Empty: containers and minimal systems may lack it.
std::string machine_id();

// The directories below need not exist yet.

/// Absolute, and without links.
std::string full_path_of(const std::string& directory);
/// The highest directory above it, or itself, that lies on the same filesystem. So a bind mount of a part of the system
/// disk, as systemd makes them for a service, is no disk of its own.
std::string mount_point_of(const std::string& directory);
/// Different for a copy of the directory, and for the same path on another machine.
std::string place_of(const std::string& directory);

}  // namespace mendfs
