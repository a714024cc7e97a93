// Dates as HTTP writes them (RFC 9110, 5.6.7), in seconds since 1970. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "env/loop.h"

namespace mendfs::gateway {

/// Returns the second in which this time lies.
std::int64_t second_of(WallTime time);
/// Writes a date such as "Sun, 06 Nov 1994 08:49:37 GMT".
std::string write_date(std::int64_t second);
/// Writes the time in UTC, in a form of strftime(3).
std::string write_second(std::int64_t second, const char* form);
/// Takes the two older forms too. Returns nothing if the text is no date.
std::optional<std::int64_t> parse_date(const std::string& text);

}  // namespace mendfs::gateway
