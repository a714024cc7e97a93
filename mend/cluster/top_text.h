// What people are told of the metaserver's load.status(). Pure, but for the names of users and the time zone.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "answers/load.h"

namespace mendfs::mend {

struct Screen {
  std::size_t width = 0;
  std::size_t height = 0;
};

/// Returns three tables. On a screen, long names are cut and the idlest rows are left out.
std::string describe_top(const answers::LoadStatus& load, std::optional<Screen> screen);
/// Returns a sentence about those that do not answer, which is empty if all do.
std::string silence_in(const answers::LoadStatus& load);

}  // namespace mendfs::mend
