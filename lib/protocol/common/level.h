// Levels: the one version number of all that mendfs stores and sends (docs/internals/disk-format.md, "Levels"). Pure;
// any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace mendfs {

using Level = std::uint8_t;

/// Of everything that names no level.
constexpr Level kFirstLevel = 16;
/// Of this program. It rises with the first release that has a new field, message or meaning.
constexpr Level kLevel = 17;

/// The bytes before a packed value of a level above the first.
std::string level_mark(Level level);
/// Removes the mark from the front of `bytes`, if there is one, and says the level of the rest.
Level take_level_mark(std::string_view& bytes);

/// Refused, with a sentence that says what to do. `what` has a level above kLevel.
Error too_new(std::string_view what, Level level);
/// Why a value with this level in its mark did not unpack: too_new(), or Malformed.
Error unreadable(Level level);

}  // namespace mendfs
