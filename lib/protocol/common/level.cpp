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
  return {ErrorCode::Refused, fmt::format("{} has format version {}, and this program knows format versions up to {}: "
                                          "install the newer version of mendfs",
                                          what, level, newest_level())};
}

Error earlier_release(std::string_view metaserver) {
  return {ErrorCode::NotSupported,
          fmt::format("the metaserver at {} runs a version of mendfs before 2.0.0, which this program cannot work "
                      "with: upgrade all servers first, in one planned stop",
                      metaserver)};
}

Error unreadable(Level level) {
  if (level > newest_level()) return too_new("a packed value", level);
  return {ErrorCode::Malformed, "a packed value is cut short, too long or impossible"};
}

Result<void> check_release(std::string_view who, const Release& release, std::uint32_t level) {
  if (release.newest < level)
    return Error{
        ErrorCode::Refused,
        fmt::format("{} runs {}, and the filesystem has format version {}: install the newer version of mendfs", who,
                    release.newest == 0 ? "an earlier version"
                                        : fmt::format("version {}, which knows format versions up to {}",
                                                      release.version, release.newest),
                    level)};
  if (release.oldest > level)
    return Error{
        ErrorCode::Refused,
        fmt::format("{} runs version {}, which needs format version {}, and the filesystem has format version {}: "
                    "upgrade to a release with format version {} first, and complete that with `mend upgrade finish`",
                    who, release.version, release.oldest, level, level + 1)};
  return {};
}

}  // namespace mendfs
