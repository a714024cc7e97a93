// The configuration file that names the metaservers of a group. Pure.
//
//   M: 3                  # comments are allowed
//   metadata0: m0:1111
//   metadata1: m1:1111
//   metadata2: m2:1111
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace mendfs::metaserver {

/// Whether it is such a file at all: its first line says how many there are.
bool is_cluster_file(std::string_view text);
/// The addresses, by index. InvalidArgument says which line is wrong.
Result<std::vector<std::string>> parse_cluster_file(std::string_view text);

}  // namespace mendfs::metaserver
