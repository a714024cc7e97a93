// Sets up a simulated cluster as `mend init` and `mend join` do. All values come from mend/setup.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "client/filesystem.h"
#include "tests/sim/cluster/cluster.h"

namespace mendfs::sim {

struct InstalledSettings {
  std::size_t member_count = 0;  // metaservers
  Cluster::Redundancy redundancy;
  std::uint32_t block_size = 0;
  std::uint32_t stripe_size = 0;
  bool audit = true;
  Duration trash{};
};

/// Returns the settings that a cluster has when its last host has joined.
InstalledSettings installed_settings(std::size_t host_count);

/// Sets up the root folder and adds the dataservers of the other hosts. Returns what went wrong, or an empty string.
/// Requires: Cluster::found_on_first_host(), and a network that loses no messages.
Task<std::string> install(Env& env, Cluster& cluster, client::Filesystem& filesystem);

}  // namespace mendfs::sim
