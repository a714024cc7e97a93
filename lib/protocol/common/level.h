// How a value names its level (base/release.h), and what is said when levels do not fit. Loop thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"
#include "base/release.h"

namespace mendfs {

/// Returns the bytes before a packed value of a level above the first.
std::string level_mark(Level level);
/// Removes the mark from the front of `bytes`, if there is one, and says the level of the rest.
Level take_level_mark(std::string_view& bytes);
inline Level level_of_packed(std::string_view bytes) { return take_level_mark(bytes); }

/// Returns a Refused error that says what to do, for a `what` whose level is above newest_level().
Error too_new(std::string_view what, Level level);
/// Returns a NotSupported error that says what to do about a metaserver that serves below kPromisedLevel.
Error earlier_release(std::string_view metaserver);
/// Says why a value with this level in its mark did not unpack: too_new(), or Malformed.
Error unreadable(Level level);
/// Fails with Refused, and says what to do, if `who` runs a release that does not work at a filesystem's `level`.
Result<void> check_release(std::string_view who, const Release& release, std::uint32_t level);

}  // namespace mendfs
