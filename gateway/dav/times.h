// Clients set the time of a file's last change as ownCloud has introduced it: with the field X-OC-Mtime, or the
// property lastmodified. rclone compares by that time. Loop thread only.
#pragma once

#include <optional>
#include <string>

#include "gateway/files/tree.h"

namespace mendfs::gateway::dav {

/// Takes seconds since 1970, or a date of HTTP. Without a text there is no time.
Result<std::optional<WallTime>> parse_wished_time(const std::optional<std::string>& text);
/// Does nothing without a time. Nobody's rights are checked.
Task<Result<void>> set_wished_time(Tree& tree, InodeNumber inode, std::optional<WallTime> time);

}  // namespace mendfs::gateway::dav
