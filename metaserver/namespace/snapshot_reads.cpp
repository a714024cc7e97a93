// What the namespace answers about snapshots, and from within them.
#include <sys/stat.h>

#include <algorithm>
#include <set>
#include <utility>

#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/change_marks.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/saved.h"

namespace mendfs::metaserver {
namespace {

using protocol::Attributes;

InodeNumber owner_of_snapshots(InodeNumber number) { return number - protocol::kSnapshotsDirectory; }

/// Makes up the inode of a directory's ".snap". Its mode lets the owner write, so that a write gets as far as EROFS.
Result<SeenInode> see_snapshots_directory(State& state, InodeNumber directory) {
  MENDFS_TRY(const InodeRecord owner, load_directory(state, directory));
  MENDFS_TRY(const SnapshotTotals totals, load_snapshot_totals(state));
  SeenInode seen;
  Attributes& shown = seen.record.attributes;
  shown.inode = protocol::kSnapshotsDirectory | directory;
  shown.mode = S_IFDIR | 0755;
  shown.link_count = 1;  // tells find(1) that it says nothing
  shown.uid = owner.attributes.uid;
  shown.gid = owner.attributes.gid;
  shown.atime = shown.mtime = shown.ctime = totals.changed_at;
  shown.change = shown.content_change = totals.changes;
  shown.layout = owner.attributes.layout;
  return seen;
}

/// Returns the directory itself, or the deleted one that was restored as it.
Result<InodeNumber> origin_in(State& state, SnapshotId id, InodeNumber directory) {
  MENDFS_TRY(const FolderRecord folder, load_folder(state, directory));
  if (folder.former.empty()) return directory;
  MENDFS_TRY(const Cover cover, cover_of_directory(state, directory, id));
  MENDFS_TRY(const std::vector<SnapshotId> own, snapshots_in(state, cover));
  if (std::ranges::contains(own, id)) return directory;
  for (const InodeNumber former : folder.former) {
    MENDFS_TRY(const std::optional<SavedRecord> saved, find_saved(state, keys::inode(former), id));
    if (!saved) continue;
    MENDFS_TRY(const std::vector<SnapshotId> ids, snapshots_in(state, saved->cover));
    if (std::ranges::contains(ids, id)) return former;
  }
  return directory;
}

/// Returns up to `count_max` records whose keys have this tag and a number above `after`, with those numbers.
template <class Record>
Result<std::map<std::uint64_t, Record>> numbered_records(State& state, char tag, std::uint64_t after,
                                                         std::size_t count_max) {
  std::map<std::uint64_t, std::string> found;
  MENDFS_TRY_VOID(state.scan(keys::of_number(tag, after) + '\0', keys::after_prefix(std::string(1, tag)),
                             [&](std::string_view key, std::string_view value) {
                               found.emplace(keys::big_endian_at(key, 1), value);
                               return found.size() < count_max;
                             }));
  std::map<std::uint64_t, Record> records;
  for (const auto& [number, value] : found) {
    MENDFS_TRY(records[number], unpack_saved<Record>(state, value));
  }
  return records;
}

}  // namespace

Result<SnapshotTotals> Namespace::snapshot_totals() { return load_snapshot_totals(state_); }

Result<std::optional<SnapshotRecord>> Namespace::snapshot(SnapshotId id) {
  return state_.get_record<SnapshotRecord>(keys::snapshot(id));
}

Result<std::map<SnapshotId, SnapshotRecord>> Namespace::snapshots(SnapshotId after, std::size_t count_max) {
  return numbered_records<SnapshotRecord>(state_, keys::kSnapshotTag, after, count_max);
}

Result<std::vector<SavedFile>> Namespace::saved_files(const std::string& after, std::size_t count_max) {
  const std::string prefix{keys::kSavedTag, keys::kBytesTag};
  std::vector<std::pair<std::string, std::string>> records;
  const auto collect = [&](std::string_view key, std::string_view value) {
    records.emplace_back(key, value);
    return records.size() < count_max;
  };
  MENDFS_TRY_VOID(state_.scan(after.empty() ? prefix : after + '\0', keys::after_prefix(prefix), collect));
  std::vector<SavedFile> files;
  for (const auto& [key, value] : records) {
    MENDFS_TRY(const SavedRecord saved, unpack_saved<SavedRecord>(state_, value));
    MENDFS_TRY(const SavedBytes bytes, unpack_saved<SavedBytes>(state_, saved.value));
    MENDFS_TRY(std::vector<SnapshotId> ids, snapshots_in(state_, saved.cover));
    files.push_back({key, keys::big_endian_at(key, prefix.size()), bytes.holder, std::move(ids)});
  }
  return files;
}

Result<std::vector<SnapshotId>> Namespace::unfinished_snapshots(SnapshotId after, std::size_t count_max) {
  return queues_.list(state_, keys::kSnapshotWorkTag, after, count_max);
}

Result<std::vector<SnapshotRecord>> Namespace::snapshots_of(InodeNumber folder) {
  return own_snapshots(state_, folder);
}

Result<std::vector<SnapshotRecord>> Namespace::snapshots_with(InodeNumber directory) {
  MENDFS_TRY(const SnapshotTotals totals, snapshot_totals());
  std::vector<SnapshotRecord> found;
  if (totals.count == 0) return found;
  MENDFS_TRY(const Cover cover, cover_of_directory(state_, directory, totals.newest));
  MENDFS_TRY(std::vector<SnapshotId> ids, snapshots_in(state_, cover));
  MENDFS_TRY(const FolderRecord own, load_folder(state_, directory));
  for (const InodeNumber former : own.former) {
    MENDFS_TRY(const std::vector<SnapshotId> older, snapshots_with_removed(state_, former));
    ids.insert(ids.end(), older.begin(), older.end());
  }
  std::set<std::string> names;
  for (const SnapshotId id : ids) {
    MENDFS_TRY(SnapshotRecord snapshot, load_snapshot(state_, id));
    if (!snapshot.is_deleted() && names.insert(snapshot.name).second) found.push_back(std::move(snapshot));
  }
  return found;
}

Result<Attributes> Namespace::directory_in(const SnapshotRecord& snapshot, InodeNumber directory) {
  if (snapshot.state != SnapshotState::Shown) return Error{ErrorCode::NotFound, "the snapshot is still pending"};
  MENDFS_TRY(const InodeNumber origin, origin_in(state_, snapshot.id, directory));
  MENDFS_TRY(const SnapshotView view, SnapshotView::into(state_, snapshot, origin));
  MENDFS_TRY(SeenInode seen, view.inode());
  return std::move(seen.record.attributes);
}

Result<bool> Namespace::is_unchanged_since(const SnapshotRecord& snapshot, InodeNumber directory) {
  return metaserver::is_unchanged_since(state_, directory, snapshot);
}

Result<bool> Namespace::is_untouched_since(const SnapshotRecord& snapshot, InodeNumber one, InodeNumber other) {
  MENDFS_TRY(const SnapshotNumbers numbers, SnapshotNumbers::load(state_));
  const auto origin_of = [&](InodeNumber number) {
    const auto parts = protocol::is_in_snapshot(number) ? numbers.split(number) : std::nullopt;
    return parts ? parts->origin : number;
  };
  const InodeNumber origin = origin_of(one);
  if (origin != origin_of(other)) return false;
  MENDFS_TRY(const std::optional<InodeRecord> record, state_.get_record<InodeRecord>(keys::inode(origin)));
  if (!record || record->snapshots.saved_at >= snapshot.id) return false;
  if (record->is_directory()) return is_unchanged_since(snapshot, origin);
  return record->snapshots.bytes_at < snapshot.id && record->writers.empty() && !record->recovery;
}

Result<std::vector<SnapshotId>> Namespace::snapshots_sharing(InodeNumber inode) {
  MENDFS_TRY(const InodeRecord file, load_inode(state_, inode));
  MENDFS_TRY(const Cover cover, cover_of_bytes(state_, file));
  return snapshots_in(state_, cover);
}

Result<protocol::Schedule> Namespace::schedule(InodeNumber folder) {
  MENDFS_TRY(const auto schedule, state_.get_record<protocol::Schedule>(keys::schedule(folder)));
  return schedule.value_or(protocol::Schedule());
}

Result<std::map<InodeNumber, protocol::Schedule>> Namespace::schedules(InodeNumber after, std::size_t count_max) {
  return numbered_records<protocol::Schedule>(state_, keys::kScheduleTag, after, count_max);
}

Result<bool> Namespace::shares_bytes(InodeNumber inode) {
  MENDFS_TRY(const SnapshotTotals totals, snapshot_totals());
  if (totals.count == 0 || inode > totals.newest) return false;
  MENDFS_TRY(const InodeRecord file, load_inode(state_, inode));
  MENDFS_TRY(const Cover cover, cover_of_bytes(state_, file));
  return !cover.empty();
}

Result<bool> Namespace::is_left_in_snapshot(const InodeRecord& file) {
  if (!file.snapshots.is_held) return false;
  MENDFS_TRY(const std::optional<SavedRecord> saved,
             find_saved(state_, keys::bytes_of_file(file.inode()), file.snapshots.bytes_at));
  if (!saved) return false;
  MENDFS_TRY(const std::vector<SnapshotId> snapshots, snapshots_in(state_, saved->cover));
  return !snapshots.empty();
}

Result<bool> Namespace::has_a_path(const Attributes& inode) {
  if (inode.link_count > 0 || protocol::is_layer(inode.mode)) return inode.link_count > 0;
  MENDFS_TRY(const InodeRecord file, load_inode(state_, inode.inode));
  if (file.snapshots.is_held) return true;
  return shares_bytes(inode.inode);
}

Result<std::uint64_t> Namespace::cookie_of(const std::string& name) {
  MENDFS_TRY(const Dentries dentries, Dentries::open(state_, kRootInode));
  return dentries.hash(name);
}

Result<void> Namespace::prepare_for_snapshots() {
  MENDFS_TRY_VOID(state_.marked_files());
  return {};
}

Result<bool> Namespace::has_write_marks() {
  MENDFS_TRY(const std::set<InodeNumber> marked, state_.marked_files());
  return !marked.empty();
}

Result<bool> Namespace::has_write_marks_of(const SessionId& session) {
  bool has_any = false;
  const std::string prefix = keys::write_marks(session);
  MENDFS_TRY_VOID(state_.scan(prefix, keys::after_prefix(prefix), [&](std::string_view, std::string_view) {
    has_any = true;
    return false;
  }));
  return has_any;
}

Result<SeenInode> Namespace::see(InodeNumber number) {
  if (protocol::is_snapshots_directory(number)) return see_snapshots_directory(state_, owner_of_snapshots(number));
  if (protocol::is_in_snapshot(number)) {
    MENDFS_TRY(const SnapshotView view, SnapshotView::at(state_, number));
    return view.inode();
  }
  SeenInode seen;
  MENDFS_TRY(seen.record, load_inode(state_, number));
  MENDFS_TRY(seen.xattrs, all_xattrs(state_, seen.record));
  seen.origin = seen.holder = number;
  seen.was_open = !seen.record.writers.empty() || seen.record.recovery.has_value();
  return seen;
}

Result<Attributes> Namespace::find_snapshots_directory(InodeNumber directory) {
  MENDFS_TRY(const std::vector<SnapshotRecord> snapshots, snapshots_with(directory));
  // An empty ".snap" would only keep people from using that name.
  if (snapshots.empty()) return Error{ErrorCode::NotFound, "no such name"};
  return attributes(protocol::kSnapshotsDirectory | directory);
}

Result<Attributes> Namespace::look_up_in_snapshot(InodeNumber parent, const std::string& name) {
  MENDFS_TRY_VOID(check_name(name));
  if (!protocol::is_snapshots_directory(parent)) {
    MENDFS_TRY(const SnapshotView view, SnapshotView::at(state_, parent));
    if (name == ".." && view.is_top()) return attributes(protocol::kSnapshotsDirectory | view.origin());
    return view.lookup(name);
  }
  const InodeNumber directory = owner_of_snapshots(parent);
  if (is_dot_or_dot_dot(name)) return attributes(name == "." ? parent : directory);
  MENDFS_TRY(const std::vector<SnapshotRecord> all, snapshots_with(directory));
  const auto found = std::ranges::find(all, name, &SnapshotRecord::name);
  if (found == all.end()) return Error{ErrorCode::NotFound, "no such name"};
  return directory_in(*found, directory);
}

Result<NamesRead> Namespace::list_in_snapshot(InodeNumber number, std::uint64_t cookie, std::uint32_t count_max) {
  if (!protocol::is_snapshots_directory(number)) {
    MENDFS_TRY(const SnapshotView view, SnapshotView::at(state_, number));
    return view.read_directory(cookie, count_max);
  }
  NamesRead reply;
  reply.parent = owner_of_snapshots(number);
  MENDFS_TRY_VOID(load_directory(state_, reply.parent));
  MENDFS_TRY(const std::vector<SnapshotRecord> all, snapshots_with(reply.parent));
  MENDFS_TRY(const Dentries dentries, Dentries::open(state_, reply.parent));
  std::multimap<std::uint64_t, const SnapshotRecord*> by_cookie;
  for (const SnapshotRecord& snapshot : all)
    if (snapshot.state == SnapshotState::Shown) by_cookie.emplace(dentries.hash(snapshot.name), &snapshot);
  for (auto next = by_cookie.upper_bound(cookie); next != by_cookie.end(); ++next) {
    if (reply.entries.size() >= count_max && reply.entries.back().cookie != next->first) return reply;
    MENDFS_TRY(Attributes top, directory_in(*next->second, reply.parent));
    reply.entries.push_back({next->second->name, next->first, std::move(top)});
    reply.next = next->first;
  }
  reply.end = true;
  return reply;
}

}  // namespace mendfs::metaserver
