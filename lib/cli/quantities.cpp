#include "cli/quantities.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstring>
#include <ctime>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "base/byte_size.h"
#include "base/text.h"

namespace mendfs::cli {
namespace {

constexpr std::string_view kDecimalSigns = "0123456789.";
constexpr double kSecondsInDay = 86'400;
constexpr double kDurationSecondsMax = 200 * 365 * kSecondsInDay;

struct DurationUnit {
  double seconds;
  std::array<std::string_view, 5> names;
};
constexpr std::array kDurationUnits{
    DurationUnit{1, {"s", "sec", "secs", "second", "seconds"}},
    DurationUnit{60, {"m", "min", "mins", "minute", "minutes"}},
    DurationUnit{3600, {"h", "hr", "hrs", "hour", "hours"}},
    DurationUnit{kSecondsInDay, {"d", "day", "days"}},
    DurationUnit{7 * kSecondsInDay, {"w", "wk", "wks", "week", "weeks"}},
    DurationUnit{30 * kSecondsInDay, {"mo", "mon", "month", "months"}},
    DurationUnit{365 * kSecondsInDay, {"y", "yr", "yrs", "year", "years"}},
};

Error refusal_of(std::string_view text, std::string_view why) {
  return {ErrorCode::InvalidArgument, fmt::format("'{}' {}", as_one_line(text), why)};
}

/// Removes the first `length` bytes of `rest` and the spaces behind them, and returns those bytes.
std::string_view take_front(std::string_view& rest, std::size_t length) {
  const std::string_view front = rest.substr(0, length);
  rest = trimmed(rest.substr(front.size()));
  return front;
}

template <class Number>
std::optional<Number> all_as(std::string_view text) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

/// "1,000,000" becomes "1000000". Separators in other places stay, so that the number is refused.
std::string without_separators(std::string_view text) {
  std::string digits(text);
  for (std::size_t behind = 3; digits.size() > behind + 1; behind += 3) {
    const std::size_t at = digits.size() - behind - 1;
    if (digits[at] != ',' && digits[at] != '_') break;
    digits.erase(at, 1);
  }
  return digits;
}

std::optional<double> seconds_in_unit(std::string_view name) {
  const std::string lower = lower_case(name);
  for (const DurationUnit& unit : kDurationUnits)
    if (!lower.empty() && std::ranges::contains(unit.names, lower)) return unit.seconds;
  return std::nullopt;
}

struct WrittenTime {
  std::tm parts{};
  bool has_zone = false;
};

std::optional<WrittenTime> split_date_time(const std::string& text) {
  WrittenTime time;
  const char* rest = text.c_str();
  const auto take = [&](const char* format) {
    std::tm parts = time.parts;
    const char* const end = ::strptime(rest, format, &parts);
    if (end == nullptr) return false;
    time.parts = parts;
    rest = end;
    return true;
  };
  if (!take("%Y-%m-%d")) return std::nullopt;
  if (take("T%H:%M") || take(" %H:%M")) {
    if (take(":%S") && take(".")) rest += std::strspn(rest, "0123456789");
    time.has_zone = take(" %z") || take(" UTC");
  }
  return *rest == 0 ? std::optional(time) : std::nullopt;
}

/// mktime() and timegm() turn February 30 into a day of March, which this comparison notices.
bool is_same_reading(const std::tm& one, const std::tm& other) {
  const auto reading = [](const std::tm& t) { return std::tie(t.tm_year, t.tm_mon, t.tm_mday, t.tm_hour, t.tm_min); };
  return reading(one) == reading(other);
}

/// A local time occurs twice when daylight saving time ends, and not at all when it begins.
std::set<std::int64_t> moments_of(const WrittenTime& time) {
  std::set<std::int64_t> moments;
  for (const int is_summer : {0, 1}) {
    std::tm parts = time.parts;
    parts.tm_isdst = is_summer;
    const std::int64_t moment = time.has_zone ? ::timegm(&parts) - time.parts.tm_gmtoff : std::mktime(&parts);
    if (is_same_reading(parts, time.parts)) moments.insert(moment);
  }
  return moments;
}

}  // namespace

Result<std::uint64_t> parse_count(std::string_view text) {
  std::string_view rest = trimmed(text);
  if (const std::optional<std::uint64_t> count = all_as<std::uint64_t>(without_separators(rest))) return *count;
  std::string digits(take_front(rest, rest.find_first_not_of(kDecimalSigns)));
  const std::size_t power = rest.size() == 1 ? std::string_view("kmg").find(lower_case(rest)) : std::string::npos;
  if (power != std::string::npos && all_as<double>(digits)) {
    // Moving the decimal point is exact, which multiplying a double is not.
    const std::size_t point = std::min(digits.find('.'), digits.size());
    const std::size_t length = point + 3 * (power + 1);
    digits.erase(point, 1);
    if (digits.size() <= length) {
      digits.resize(length, '0');
      if (const std::optional<std::uint64_t> count = all_as<std::uint64_t>(digits)) return *count;
    }
  }
  return refusal_of(text, "is not a whole number: write it like 30, 5000 or 100k");
}

Result<std::chrono::nanoseconds> parse_duration(std::string_view text, std::chrono::seconds bare_unit) {
  Error wrong = refusal_of(text, "is not a duration: write it like 90min, 24h, 30 days or 1y");
  std::string_view rest = trimmed(text);
  double seconds = 0;
  for (bool is_first = true; is_first || !rest.empty(); is_first = false) {
    const std::optional<double> number = all_as<double>(take_front(rest, rest.find_first_not_of(kDecimalSigns)));
    if (!number) return wrong;
    const std::string_view name = take_front(rest, rest.find_first_of(kDecimalSigns));
    // systemd reads "M" as months, and most other programs as minutes.
    if (trimmed(name) == "M") return refusal_of(text, "could mean minutes or months: write min or months");
    std::optional<double> unit = seconds_in_unit(trimmed(name));
    if (name.empty() && is_first && (bare_unit.count() > 0 || *number == 0))
      unit = static_cast<double>(bare_unit.count());
    if (!unit) return wrong;
    seconds += *number * *unit;
  }
  if (seconds > kDurationSecondsMax) return refusal_of(text, "is too long");
  const std::chrono::milliseconds rounded(std::llround(seconds * 1000));
  // Zero turns many settings off.
  if (seconds > 0 && rounded.count() == 0) return refusal_of(text, "is too short");
  return std::chrono::nanoseconds(rounded);
}

Result<std::uint64_t> parse_duration_in(std::string_view text, std::chrono::seconds unit) {
  MENDFS_TRY(const std::chrono::nanoseconds duration, parse_duration(text, unit));
  if ((duration % unit).count() == 0) return static_cast<std::uint64_t>(duration / unit);
  const auto named = std::ranges::find(kDurationUnits, static_cast<double>(unit.count()), &DurationUnit::seconds);
  if (named == kDurationUnits.end()) return refusal_of(text, fmt::format("is not a multiple of {} s", unit.count()));
  const std::string_view plural = *std::ranges::max_element(named->names, {}, &std::string_view::size);
  return refusal_of(text, fmt::format("is not a whole number of {}", plural));
}

Result<std::uint64_t> parse_binary_size(std::string_view text) {
  text = trimmed(text);
  const std::string lower = lower_case(text);
  if (lower.ends_with("kb") || lower.ends_with("mb")) text.remove_suffix(1);
  return parse_byte_size(text);
}

Result<std::int64_t> parse_date_time(std::string_view text) {
  constexpr int kFirstYear = 1970 - 1900;
  constexpr int kLastYear = 2200 - 1900;  // its nanoseconds still fit into 63 bits
  const std::optional<WrittenTime> time = split_date_time(std::string(trimmed(text)));
  if (!time || time->parts.tm_year < kFirstYear || time->parts.tm_year > kLastYear)
    return refusal_of(text, "is not a date: write it like 2027-01-31, \"2027-01-31 12:00\" or 2027-01-31T12:00:00Z");
  const std::set<std::int64_t> moments = moments_of(*time);
  if (moments.empty()) return refusal_of(text, "does not exist: check the day of the month, and daylight saving time");
  if (moments.size() > 1)
    return refusal_of(text, "occurs twice, because daylight saving time ends then: add the offset, such as +02:00");
  return *moments.begin();
}

}  // namespace mendfs::cli
