// What bounds the state.
#pragma once

#include <cstddef>
#include <cstdint>

#include "protocol/meta/meta_reply.h"

namespace mendfs::metaserver {

/// Replies kept of one session.
constexpr std::uint64_t kRepliesPerSession = protocol::kChangesUnderWayMax;
/// Open sessions: a mount beyond is Unavailable.
constexpr std::uint64_t kSessionCountMax = 4096;
constexpr std::size_t kClientNameSizeMax = 1024;
/// Fences kept: a dataserver that was away for more of them learns the rest, and its clients are long gone.
constexpr std::uint64_t kFenceCountMax = 4096;
/// One inode's extended attributes: NoSpace beyond.
constexpr std::uint32_t kXattrCountMax = 256;
constexpr std::uint32_t kXattrBytesMax = 128 * 1024;
/// Cuts of a file that its holders have not all recorded: a shrink beyond is Unavailable until they have.
constexpr std::size_t kCutCountMax = 256;
/// More levels than can be made in a lifetime: a circle in a damaged store ends here.
constexpr std::size_t kDirectoryDepthMax = 1u << 24;
/// Files in the trash that have had one name.
constexpr std::size_t kTrashedPerNameMax = 10;
/// A file that is written between all of them has as many layers.
constexpr std::size_t kSnapshotsPerFolderMax = 256;
constexpr std::uint64_t kSnapshotCountMax = 65'536;

}  // namespace mendfs::metaserver
