// What people are told of the metaserver's load.status(). Pure, but for the names of users and the time zone.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "rpc/value.h"

namespace mendfs::mend {

struct Screen {
  std::size_t width = 0;
  std::size_t height = 0;
};

/// Three tables. On a screen, long names are cut and the idlest rows are left out.
std::string describe_top(const rpc::Struct& load, std::optional<Screen> screen);
/// A sentence about those that do not answer. Empty: all do.
std::string silence_in(const rpc::Struct& load);

}  // namespace mendfs::mend
