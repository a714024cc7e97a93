#include "metaserver/namespace/tables/inodes.h"

#include <algorithm>

#include "metaserver/namespace/records/state_keys.h"
#include "protocol/meta/times.h"

namespace mendfs::metaserver {

Result<Counters> load_counters(State& state) {
  MENDFS_TRY(std::optional<Counters> counters, state.get_record<Counters>(keys::counters()));
  return counters.value_or(Counters{});
}

void store_counters(State& state, const Counters& counters) { state.put_record(keys::counters(), counters); }

namespace {

Result<std::optional<InodeRecord>> find_inode(State& state, InodeNumber inode) {
  MENDFS_TRY(std::optional<InodeRecord> record, state.get_record<InodeRecord>(keys::inode(inode)));
  if (record && record->inode() != inode)
    return state.damaged("the metadata store holds an inode under another one's number");
  return record;
}

}  // namespace

Result<InodeRecord> load_inode(State& state, InodeNumber inode) {
  MENDFS_TRY(std::optional<InodeRecord> record, find_inode(state, inode));
  if (!record || record->deleting) return Error{ErrorCode::StaleHandle, "the inode is gone"};
  MENDFS_TRY_VOID(resolve_layers(state, *record));
  return std::move(*record);
}

Result<InodeRecord> load_changeable_inode(State& state, InodeNumber inode) {
  MENDFS_TRY(InodeRecord record, load_inode(state, inode));
  if (record.snapshots.is_held) return Error{ErrorCode::StaleHandle, "the file is deleted, and only snapshots have it"};
  return record;
}

Result<InodeRecord> load_named_inode(State& state, InodeNumber inode) {
  MENDFS_TRY(InodeRecord record, load_inode_alone(state, inode));
  MENDFS_TRY_VOID(resolve_layers(state, record));
  return record;
}

Result<InodeRecord> load_inode_alone(State& state, InodeNumber inode) {
  MENDFS_TRY(std::optional<InodeRecord> record, find_inode(state, inode));
  if (!record) return state.damaged("the metadata store lacks an inode that it names");
  return std::move(*record);
}

Result<InodeRecord> load_directory(State& state, InodeNumber inode) {
  MENDFS_TRY(InodeRecord record, load_inode(state, inode));
  if (!record.is_directory()) return Error{ErrorCode::NotDirectory, "not a directory"};
  return record;
}

void store_inode(State& state, const InodeRecord& record) { state.put_record(keys::inode(record.inode()), record); }

Result<InodeNumber> next_inode_number(Counters& counters) {
  if (counters.inodes_made >= (std::uint64_t{1} << kEpochShift) - 1)
    return Error{ErrorCode::NoSpace, "no inode numbers are left in this epoch: restart the metaserver"};
  ++counters.inodes_made;
  counters.inode_high = counters.epoch << kEpochShift | counters.inodes_made;
  return counters.inode_high;
}

void raise_inode_change(const Context& context, InodeRecord& record) {
  // The epoch in the high bits: a number seen in changes that a power cut took is never given to other changes.
  record.attributes.change = std::max(record.attributes.change + 1, context.epoch << kEpochShift);
}

void raise_change(const Context& context, InodeRecord& record) {
  raise_inode_change(context, record);
  record.attributes.content_change = record.attributes.change;
}

void touch(const Context& context, InodeRecord& record) {
  record.attributes.ctime = protocol::time_of_change(record.attributes.ctime, context.time);
  raise_inode_change(context, record);
}

void touch_content(const Context& context, InodeRecord& record) {
  touch(context, record);
  record.attributes.mtime = record.attributes.ctime;
  record.attributes.content_change = record.attributes.change;
}

}  // namespace mendfs::metaserver
