#include "base/byte_size.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <optional>

#include "base/text.h"

namespace mendfs {
namespace {

constexpr std::string_view kSizeLetters = "KMGTP";
constexpr double kByteSizeMax = 0x1p62;

std::optional<double> bytes_in_unit(std::string unit) {
  for (char& letter : unit) letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  if (unit.empty() || unit == "B" || unit == "BYTES") return 1;
  const std::size_t place = kSizeLetters.find(unit.front());
  const std::string rest = unit.substr(1);
  if (place == std::string_view::npos || !(rest.empty() || rest == "I" || rest == "IB" || rest == "B"))
    return std::nullopt;
  return std::pow(rest == "B" ? 1000 : 1024, place + 1);
}

}  // namespace

Result<std::uint64_t> parse_byte_size(std::string_view text) {
  const std::string_view words = trimmed(text);
  const std::size_t length = std::min(words.find_first_not_of("0123456789."), words.size());
  double number = 0;
  const auto [end, error] = std::from_chars(words.data(), words.data() + length, number);
  const std::optional<double> unit = bytes_in_unit(std::string(trimmed(words.substr(length))));
  if (error != std::errc{} || end != words.data() + length || !unit || number * *unit > kByteSizeMax)
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("'{}' is not a size: write it like 512M, 1.5T, 2GiB or 500GB", as_one_line(text))};
  // Rounding down would turn "0.5" into 0, which switches limits off.
  if (*unit == 1 ? number != std::floor(number) : number > 0 && number * *unit < 1)
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("'{}' is not a whole number of bytes: add a unit, as in 0.5G", as_one_line(text))};
  return static_cast<std::uint64_t>(number * *unit);
}

std::string byte_size_text(std::uint64_t size) {
  std::uint64_t count = size >> 20;
  std::size_t letter = 1;
  for (; count != 0 && count % 1024 == 0 && letter + 1 < kSizeLetters.size(); ++letter) count /= 1024;
  return fmt::format("{}{}", count, kSizeLetters[letter]);
}

}  // namespace mendfs
