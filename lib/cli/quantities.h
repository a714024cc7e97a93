// Counts, durations and dates as people type them; base/byte_size.h reads sizes. Every failure is InvalidArgument, with
// a sentence that shows what would be accepted. Pure, except for the time zone; any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "base/error.h"

namespace mendfs::cli {

/// Reads a whole decimal number: "30", "030", "100,000", "100k", "1.5M". The suffixes k, M and G are powers of 1000.
Result<std::uint64_t> parse_count(std::string_view text);

/// Reads "90min", "30 days", "1.5h", "1h 30m" or "1y". A month is 30 days, a year 365, and "m" means minutes.
/// A number without a unit counts `bare_unit`. If that is zero, only "0" may lack a unit.
Result<std::chrono::nanoseconds> parse_duration(std::string_view text, std::chrono::seconds bare_unit = {});

/// Works like parse_duration(), and returns how many `unit` that is. Refuses a fraction of `unit`.
Result<std::uint64_t> parse_duration_in(std::string_view text, std::chrono::seconds unit);

/// Reads a size that is meant to be a power of two, so "4KB" is 4096 here. The caller checks that it is one.
Result<std::uint64_t> parse_binary_size(std::string_view text);

/// Reads an ISO 8601 date, optionally followed by a time and a zone: "2027-01-05", "2027-01-05 12:00",
/// "2027-01-05T12:00:00Z". Without a zone it is local time, and without a time it is the start of the day.
/// Returns seconds since 1970. Refuses a date that does not exist, and a local time that occurs twice.
Result<std::int64_t> parse_date_time(std::string_view text);

}  // namespace mendfs::cli
