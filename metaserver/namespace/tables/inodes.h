// Loading, storing and marking inodes as changed; the counters that number them.
#pragma once

#include <cstdint>

#include "metaserver/namespace/records/inode_record.h"
#include "metaserver/namespace/tables/context.h"

namespace mendfs::metaserver {

/// Of a mode: what chmod changes.
constexpr std::uint32_t kPermissionBits = 07777;

Result<Counters> load_counters(State& state);
void store_counters(State& state, const Counters& counters);

/// StaleHandle when it is gone, or its blocks are going.
Result<InodeRecord> load_inode(State& state, InodeNumber inode);
/// The same, and StaleHandle for a deleted file that is kept for snapshots.
Result<InodeRecord> load_changeable_inode(State& state, InodeNumber inode);
/// An inode that another record of the state names, perhaps one whose blocks are going: Corruption when it is missing.
Result<InodeRecord> load_named_inode(State& state, InodeNumber inode);
/// The same without Attributes::below, which costs a read for each layer.
Result<InodeRecord> load_inode_alone(State& state, InodeNumber inode);
/// As load_inode; NotDirectory for anything else. May have lost its name.
Result<InodeRecord> load_directory(State& state, InodeNumber inode);
void store_inode(State& state, const InodeRecord& record);

/// A number never used before: epoch and a count in it. NoSpace after 2^40 in one epoch.
Result<InodeNumber> next_inode_number(Counters& counters);

/// Only the change numbers: its bytes may be others.
void raise_change(const Context& context, InodeRecord& record);
/// The same while the bytes stay what they were.
void raise_inode_change(const Context& context, InodeRecord& record);
/// Something about the inode changed, but not its bytes: ctime and the change number.
void touch(const Context& context, InodeRecord& record);
/// A directory got or lost a name, or a file has other bytes: mtime too.
void touch_content(const Context& context, InodeRecord& record);

}  // namespace mendfs::metaserver
