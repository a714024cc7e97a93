// What bounds the state. Commands apply these limits, so all metaservers of a group must agree on them, also during an
// upgrade. A value changes only with a level (docs/internals/contributing.md, "Raise a limit").
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "base/release.h"
#include "env/loop.h"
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
/// The kernel's XATTR_NAME_MAX, whatever the names of files may have.
constexpr std::size_t kXattrNameSizeMax = 255;
/// Cuts of a file that its holders have not all recorded: a shrink beyond is Unavailable until they have.
constexpr std::size_t kCutCountMax = 256;
/// More levels than can be made in a lifetime: a circle in a damaged store ends here.
constexpr std::size_t kDirectoryDepthMax = 1u << 24;
/// Files in the trash that have had one name.
constexpr std::size_t kTrashedPerNameMax = 10;
/// A file that is written between all of them has as many layers. kLayerCountMax limits only clones.
constexpr std::size_t kSnapshotsPerFolderMax = 256;
constexpr std::uint64_t kSnapshotCountMax = 65'536;
/// One command frees so many records of a deleted snapshot, while other commands wait.
constexpr std::size_t kSavedFreedAtOnce = 256;

/// Truncates leave a version at most so often. SQLite truncates its journal at every commit.
constexpr Duration kVersionEvery = std::chrono::minutes(1);
/// The file that a restored version replaces is kept for so long, if its folder has no trash any more.
constexpr Duration kReplacedKeptFor = std::chrono::hours(24);
/// If its name is taken, a restore tries so many names, that one included.
constexpr int kNamesBesideMax = 1000;
constexpr std::size_t kTrashClientSizeMax = 255;
constexpr Duration kTrashHeldFor = std::chrono::hours(24);
constexpr Duration kMergesPausedFor = std::chrono::hours(24);
/// Without this rest, the top layer of a file that is written again and again would be copied each time.
constexpr Duration kRestBeforeMerge = std::chrono::seconds(10);

// One event sums up what happens within its time. Only the newest events are kept.
constexpr Duration kEarlyExpiryLasts = std::chrono::minutes(1);
constexpr std::size_t kEarlyExpiriesKept = 20;
constexpr Duration kOrphanEventLasts = std::chrono::minutes(1);
constexpr std::size_t kOrphanEventsKept = 20;

// With these, all users and shares fit into one answer.
constexpr std::size_t kUserCountMax = 2000;
constexpr std::size_t kUserNameSizeMax = 64;
constexpr std::size_t kUserGroupCountMax = 32;
constexpr std::size_t kHomeSizeMax = 1024;
constexpr std::size_t kAccessKeySizeMin = 3;
constexpr std::size_t kSecretKeySizeMin = 8;
/// Old logs have this minimum in place of the two above (tables/old_logs.h).
constexpr std::size_t kOldUserKeySizeMin = 16;
constexpr std::size_t kUserKeySizeMax = 128;
constexpr std::size_t kUserBucketCountMax = 32;
constexpr std::size_t kUserBucketsSizeMax = 512;  // of all names together
constexpr std::size_t kShareCountMax = 1000;
constexpr std::size_t kSharedPathSizeMax = 1024;

}  // namespace mendfs::metaserver
