#include "metaserver/namespace/tables/snapshot_view.h"

#include <algorithm>
#include <tuple>

#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/saved.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::metaserver {
namespace {

constexpr std::uint64_t kLastHash = UINT64_MAX >> 1;
/// Others wait while a page is made. So it looks at about so many names, however few of them the snapshot has.
constexpr std::uint32_t kNamesLookedAtMax = 4096;

Error snapshot_is_gone() { return {ErrorCode::StaleHandle, "the snapshot was deleted"}; }

/// Returns keys and values in [begin, end), where a hash stands at `offset`: `count_max` of them, and those that share
/// the last one's. If there are more, `until` becomes that hash.
Result<std::vector<NamedValue>> scan_by_hash(State& state, const std::string& begin, const std::string& end,
                                             std::size_t offset, std::uint32_t count_max, std::uint64_t& until) {
  std::vector<NamedValue> found;
  std::uint64_t last = 0;
  MENDFS_TRY_VOID(state.scan(begin, end, [&](std::string_view key, std::string_view value) {
    const std::uint64_t hash = keys::big_endian_at(key, offset);
    if (found.size() >= count_max && hash != last) until = last;
    if (hash > until) return false;
    last = hash;
    found.push_back({std::string(key), std::string(value)});
    return true;
  }));
  return found;
}

}  // namespace

Result<SnapshotView> SnapshotView::at(State& state, InodeNumber number) {
  MENDFS_TRY(SnapshotNumbers numbers, SnapshotNumbers::load(state));
  const std::optional<SnapshotNumbers::Parts> place = numbers.split(number);
  if (!place || protocol::is_snapshots_directory(number)) return snapshot_is_gone();
  MENDFS_TRY(const std::optional<SnapshotId> id, state.get_record<SnapshotId>(keys::snapshot_in(place->slot)));
  if (!id || place->origin >= *id) return snapshot_is_gone();
  return SnapshotView(state, std::move(numbers), *id, *place);
}

Result<SnapshotView> SnapshotView::into(State& state, const SnapshotRecord& snapshot, InodeNumber directory) {
  MENDFS_TRY(SnapshotNumbers numbers, SnapshotNumbers::load(state));
  return SnapshotView(state, std::move(numbers), snapshot.id, {snapshot.slot, 0, directory});
}

Result<SeenInode> SnapshotView::see(InodeNumber origin, std::uint64_t depth) const {
  SeenInode seen;
  seen.origin = origin;
  MENDFS_TRY(const std::optional<InodeRecord> present, state_->get_record<InodeRecord>(keys::inode(origin)));
  if (present && present->snapshots.saved_at < id_) {
    seen.record = *present;
    MENDFS_TRY(seen.xattrs, all_xattrs(*state_, *present));
  } else {
    MENDFS_TRY(const std::optional<SavedRecord> saved, find_saved(*state_, keys::inode(origin), id_));
    if (!saved || saved->since >= id_) return snapshot_is_gone();
    MENDFS_TRY(SavedInode old, unpack_saved<SavedInode>(*state_, saved->value));
    MENDFS_TRY(seen.record, unpack_saved<InodeRecord>(*state_, old.record));
    seen.xattrs = std::move(old.xattrs);
  }
  if (seen.record.is_file()) MENDFS_TRY_VOID(find_bytes(seen, present));
  protocol::Attributes& shown = seen.record.attributes;
  MENDFS_TRY(shown.inode, numbers_.join({place_.slot, seen.record.is_directory() ? depth : 0, origin}));
  // These two change without the record being saved.
  shown.atime = shown.mtime;
  shown.change = id_;
  return seen;
}

Result<void> SnapshotView::find_bytes(SeenInode& seen, const std::optional<InodeRecord>& present) const {
  seen.holder = seen.origin;
  if (!present || present->snapshots.bytes_at >= id_) {
    MENDFS_TRY(const std::optional<SavedRecord> saved, find_saved(*state_, keys::bytes_of_file(seen.origin), id_));
    if (!saved) return snapshot_is_gone();
    MENDFS_TRY(const SavedBytes bytes, unpack_saved<SavedBytes>(*state_, saved->value));
    seen.holder = bytes.holder;
    seen.was_open = bytes.open_in == id_;
  }
  MENDFS_TRY(InodeRecord holder, load_inode(*state_, seen.holder));
  protocol::Attributes& shown = seen.record.attributes;
  protocol::Attributes& kept = holder.attributes;
  // A truncate that makes a file longer leaves its bytes alone.
  if (seen.was_open) shown.size = kept.size;
  if (seen.was_open && kept.mtime != shown.mtime) shown.mtime = shown.ctime = kept.mtime;
  shown.mode = (shown.mode & ~(protocol::kSizeIsOwed | protocol::kHasStrays)) | (kept.mode & protocol::kMayHaveHoles);
  shown.moved_data = kept.data();
  shown.layout = kept.layout;
  shown.cuts = std::move(kept.cuts);
  shown.merge_cuts = kept.merge_cuts;
  shown.below = std::move(kept.below);
  return {};
}

Result<SeenInode> SnapshotView::directory() const {
  MENDFS_TRY(SeenInode seen, inode());
  if (!seen.record.is_directory()) return Error{ErrorCode::NotDirectory, "not a directory"};
  return seen;
}

Result<protocol::Attributes> SnapshotView::lookup(const std::string& name) const {
  MENDFS_TRY(SeenInode own, directory());
  if (name == ".") return std::move(own.record.attributes);
  if (name == ".." && !is_top()) {
    if (place_.depth == SnapshotNumbers::kDepthMax) return Error{ErrorCode::StaleHandle, "it lies too deep to go up"};
    MENDFS_TRY(SeenInode parent, see(own.record.parent, place_.depth - 1));
    return std::move(parent.record.attributes);
  }
  MENDFS_TRY(const Dentries dentries, Dentries::open(*state_, place_.origin));
  const std::string key = dentries.key(name);
  MENDFS_TRY(std::optional<DentryRecord> dentry, state_->get_record<DentryRecord>(key));
  if (!dentry || dentry->born >= id_) {
    MENDFS_TRY(const std::optional<SavedRecord> saved, find_saved(*state_, key, id_));
    if (!saved || saved->since >= id_) return Error{ErrorCode::NotFound, "no such name"};
    MENDFS_TRY(dentry, unpack_saved<DentryRecord>(*state_, saved->value));
  }
  MENDFS_TRY(SeenInode found, see(dentry->inode, place_.depth + 1));
  return std::move(found.record.attributes);
}

Result<std::uint64_t> SnapshotView::add_names(std::uint64_t after, std::uint32_t count_max,
                                              std::vector<DirectoryPage::Entry>& names) const {
  std::uint64_t until = kLastHash;
  const std::string begin = keys::dentries_from(place_.origin, after + 1);
  const std::string end = keys::after_prefix(keys::dentries(place_.origin));
  MENDFS_TRY(std::vector<NamedValue> all, scan_by_hash(*state_, begin, end, keys::kDentryHashOffset, count_max, until));
  MENDFS_TRY(const std::vector<NamedValue> saved, scan_by_hash(*state_, keys::kSavedTag + begin, keys::kSavedTag + end,
                                                               keys::kDentryHashOffset + 1, count_max, until));
  for (const auto& [key, value] : saved) {
    if (keys::saved_until(key) < id_) continue;
    MENDFS_TRY(SavedRecord old, unpack_saved<SavedRecord>(*state_, value));
    all.push_back({std::string(keys::saved_key(key)), std::move(old.value)});
  }
  // Of all that have had one name, at most one was born before the snapshot and lost after it.
  for (const auto& [key, value] : all) {
    MENDFS_TRY(const DentryRecord dentry, unpack_saved<DentryRecord>(*state_, value));
    const std::uint64_t hash = keys::big_endian_at(key, keys::kDentryHashOffset);
    if (dentry.born < id_ && hash <= until) names.push_back({key.substr(keys::kDentryNameOffset), hash, dentry.inode});
  }
  return until;
}

Result<NamesRead> SnapshotView::read_directory(std::uint64_t cookie, std::uint32_t count_max) const {
  MENDFS_TRY(const SeenInode own, directory());
  NamesRead reply;
  reply.parent = protocol::kSnapshotsDirectory | place_.origin;
  if (!is_top()) {
    MENDFS_TRY(reply.parent, numbers_.join({place_.slot, place_.depth - 1, own.record.parent}));
  }
  std::vector<DirectoryPage::Entry> names;
  for (std::uint32_t count = count_max, looked_at = 0;
       names.size() < count_max && cookie < kLastHash && looked_at < kNamesLookedAtMax; count = looked_at) {
    MENDFS_TRY(cookie, add_names(cookie, count, names));
    looked_at += count;
  }
  std::ranges::sort(names, {}, [](const DirectoryPage::Entry& entry) { return std::tie(entry.hash, entry.name); });
  std::size_t count = 0;
  for (DirectoryPage::Entry& entry : names) {
    if (count >= count_max && reply.next != entry.hash) break;
    ++count;
    reply.next = entry.hash;
    Result<SeenInode> found = see(entry.inode, place_.depth + 1);
    // All that are not in memory are then loaded together.
    if (found.code() == ErrorCode::Busy) continue;
    if (!found.ok()) return found.error();
    reply.entries.push_back({std::move(entry.name), entry.hash, std::move(found->record.attributes)});
  }
  if (reply.entries.size() < count) return not_in_memory();
  if (count < names.size()) return reply;
  reply.next = cookie;
  reply.end = cookie >= kLastHash;
  return reply;
}

}  // namespace mendfs::metaserver
