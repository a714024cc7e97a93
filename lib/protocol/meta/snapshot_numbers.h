// What an inode number says about snapshots (docs/decisions/0032-snapshots.md). Only the metaserver takes such a number
// apart. Mounts use it like any other, and dataservers never hear of it.
#pragma once

#include <string_view>

#include "block/types.h"

namespace mendfs::protocol {

/// A lookup finds this name in each directory that has snapshots, or lies below one. A real entry of this name wins.
constexpr std::string_view kSnapshotsName = ".snap";

/// This number is no real inode. It is reported as changed when a snapshot comes or goes, which invalidates all that is
/// cached of any snapshot.
constexpr InodeNumber kAllSnapshots = InodeNumber{2} << 62;
/// Combined with the number of a directory, this gives the number of its ".snap".
constexpr InodeNumber kSnapshotsDirectory = InodeNumber{3} << 62;

/// Returns whether the inode is a ".snap", or lies below one. Nothing there can be changed.
constexpr bool is_in_snapshot(InodeNumber inode) { return inode >= kAllSnapshots; }
constexpr bool is_snapshots_directory(InodeNumber inode) { return inode >= kSnapshotsDirectory; }

}  // namespace mendfs::protocol
