#include "gateway/http/date.h"

#include <array>
#include <chrono>
#include <ctime>

namespace mendfs::gateway {
namespace {

/// The names of days and months are those of the locale "C", which the program never leaves.
constexpr const char* kDateForm = "%a, %d %b %Y %H:%M:%S GMT";

}  // namespace

std::int64_t second_of(WallTime time) { return std::chrono::floor<std::chrono::seconds>(Duration(time)).count(); }

std::string write_date(std::int64_t second) { return write_second(second, kDateForm); }

std::string write_second(std::int64_t second, const char* form) {
  const std::time_t time = second;
  std::tm parts{};
  ::gmtime_r(&time, &parts);
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), form, &parts)};
}

std::optional<std::int64_t> parse_date(const std::string& text) {
  for (const char* form : {kDateForm, "%A, %d-%b-%y %H:%M:%S GMT", "%a %b %e %H:%M:%S %Y"}) {
    std::tm parts{};
    if (::strptime(text.c_str(), form, &parts) == text.c_str() + text.size()) return ::timegm(&parts);
  }
  return std::nullopt;
}

}  // namespace mendfs::gateway
