// Whether the sums of all directories are what a walk finds.
#pragma once

#include <string>

#include "client/filesystem.h"

namespace mendfs::sim {

/// The first difference; empty: none. A file that also has a name outside of a directory may count in it, or not.
/// Requires: nobody changes anything.
Task<std::string> find_wrong_sums(client::Filesystem& filesystem);

}  // namespace mendfs::sim
