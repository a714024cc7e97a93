#include "protocol/common/level.h"

#include <fmt/core.h>

namespace mendfs {
namespace {

// No value of level 16 begins like this. As a length, a count or a number it is impossible, and as a random
// identity it has a chance of 2^-56.
constexpr std::string_view kLevelMagic = "\xff\xff\xff\xffLv\xfe";

}  // namespace

std::string level_mark(Level level) { return std::string(kLevelMagic) + static_cast<char>(level); }

Level take_level_mark(std::string_view& bytes) {
  if (bytes.size() <= kLevelMagic.size() || !bytes.starts_with(kLevelMagic)) return kFirstLevel;
  const auto level = static_cast<Level>(bytes[kLevelMagic.size()]);
  if (level <= kFirstLevel) return kFirstLevel;
  bytes.remove_prefix(kLevelMagic.size() + 1);
  return level;
}

Error too_new(std::string_view what, Level level) {
  return {ErrorCode::Refused,
          fmt::format("{} is of level {}, and this program knows levels up to {}: install the newer version of mendfs",
                      what, level, kLevel)};
}

Error unreadable(Level level) {
  if (level > kLevel) return too_new("a packed value", level);
  return {ErrorCode::Malformed, "a packed value is cut short, too long or impossible"};
}

}  // namespace mendfs
