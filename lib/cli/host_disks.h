// The dataservers of a host that has the package: a service for each disk, and one file of settings for all.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "env/network.h"

namespace mendfs::cli {

constexpr const char* kDataserverSettings = "/etc/mendfs/dataserver.conf";
constexpr const char* kDisksFile = "/etc/mendfs/disks";
constexpr std::uint16_t kFirstDataserverPort = 2222;

std::string dataserver_unit(std::uint16_t port);
/// Returns the addresses in kDisksFile: none if `mend init` or `mend join` has given this host no disks.
std::vector<Address> dataservers_of_host();

}  // namespace mendfs::cli
