// Sizes as people write them. Pure; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace mendfs {

/// Reads "512M", "1.5T", "2 GiB", "500GB" or a number of bytes, in any case. As for truncate(1), M and MiB are powers
/// of 1024, and MB is one of 1000. Other text fails with InvalidArgument.
Result<std::uint64_t> parse_byte_size(std::string_view text);

/// Writes the whole mebibytes of `size` as parse_byte_size() reads them: "512M", "500G".
std::string byte_size_text(std::uint64_t size);

}  // namespace mendfs
