// Keys and tokens for the gateways.
#pragma once

#include <sys/random.h>

#include <cerrno>
#include <string>
#include <string_view>

#include "base/error.h"

namespace mendfs::mend {

/// Capital letters and digits, with 5 bits in each. Requires: count <= 256.
inline Result<std::string> random_signs(std::size_t count) {
  constexpr std::string_view kSigns = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  std::string text(count, '\0');
  if (::getrandom(text.data(), count, 0) != static_cast<ssize_t>(count))
    return error_from_errno(errno, "no random numbers");
  for (char& sign : text) sign = kSigns[static_cast<unsigned char>(sign) % kSigns.size()];
  return text;
}

}  // namespace mendfs::mend
