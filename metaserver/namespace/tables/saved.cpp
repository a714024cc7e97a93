#include "metaserver/namespace/tables/saved.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "metaserver/namespace/records/folder_records.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/change_marks.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/parents.h"

namespace mendfs::metaserver {
namespace {

/// Leaves out the atime, the writers and the place of the bytes. Otherwise each backup would save every inode.
auto shown_of(const InodeRecord& record) {
  const protocol::Attributes& shown = record.attributes;
  // A snapshot keeps the settings of a directory. Those of a file follow its bytes.
  const auto settings = record.is_directory() ? std::optional(std::pair(shown.layout, shown.inherited)) : std::nullopt;
  return std::tuple(shown.mode & protocol::kStatBits, shown.link_count, shown.uid, shown.gid, shown.size, shown.mtime,
                    shown.ctime, shown.content_change, record.parent, settings);
}

/// Goes through what a command has changed, while the state is as before it.
class Saver {
 public:
  Saver(State& state, const State::Changes& changes, SnapshotId newest, Level level)
      : state_(state), changes_(changes), newest_(newest), marks_changes_(!old_logs::lacks_change_marks(level)) {}

  /// In the order of keys, moves come last. So all else is saved for where it was before.
  Result<void> save_all() {
    for (const auto& [key, value] : changes_) {
      const char tag = key.front();
      if (tag != keys::kDentryTag && tag != keys::kInodeTag && tag != keys::kFolderTag) continue;
      const InodeNumber inode = keys::big_endian_at(key, 1);
      if (inode >= newest_) continue;
      if (tag == keys::kDentryTag) MENDFS_TRY_VOID(save_name(inode, key, value));
      if (tag == keys::kInodeTag && value) MENDFS_TRY_VOID(save_inode(key, *value));
      if (tag == keys::kFolderTag && value) MENDFS_TRY_VOID(record_move(inode, key, *value));
    }
    return {};
  }

 private:
  Result<void> save_name(InodeNumber directory, const std::string& key, const std::optional<std::string>& value) {
    if (marks_changes_) MENDFS_TRY_VOID(mark_changed(state_, directory, newest_));
    MENDFS_TRY(const std::optional<DentryRecord> before, state_.get_record<DentryRecord>(key));
    if (before && before->born < newest_) {
      SavedRecord saved{before->born, {}, pack(*before)};
      MENDFS_TRY(const Cover cover, cover_of_directory(state_, directory, newest_));
      MENDFS_TRY_VOID(add_to_cover(state_, saved.cover, cover, before->born));
      MENDFS_TRY_VOID(file_saved(state_, keys::saved(key, newest_), saved));
    }
    if (!value) return {};
    MENDFS_TRY(DentryRecord now, unpack<DentryRecord>(*value));
    now.born = newest_;
    state_.put_record(key, now);
    return {};
  }

  bool has_changed(const std::string& prefix) const {
    const auto first = changes_.lower_bound(prefix);
    return first != changes_.end() && first->first.starts_with(prefix);
  }

  Result<void> save_inode(const std::string& key, const std::string& value) {
    MENDFS_TRY(InodeRecord now, unpack<InodeRecord>(value));
    if (now.snapshots.saved_at >= newest_) return {};
    MENDFS_TRY(const std::optional<InodeRecord> before, state_.get_record<InodeRecord>(key));
    // Two changes may have one ctime.
    const bool has_other_parts = has_changed(keys::xattrs(now.inode())) || has_changed(keys::other_names(now.inode()));
    if (!before) return {};
    const bool is_same = shown_of(*before) == shown_of(now) && !has_other_parts;
    // A writer changes the bytes before its report changes the record.
    if (!is_same || !now.writers.empty() || now.recovery) MENDFS_TRY_VOID(mark_above(*before));
    if (is_same) return {};
    MENDFS_TRY(const Cover cover, cover_of_record(state_, *before, newest_));
    if (!cover.empty()) {
      MENDFS_TRY(std::vector<NamedValue> xattrs, all_xattrs(state_, *before));
      const SavedRecord saved{before->snapshots.saved_at, cover, pack(SavedInode{pack(*before), std::move(xattrs)})};
      MENDFS_TRY_VOID(file_saved(state_, keys::saved(key, newest_), saved));
    }
    if (now.is_file()) {
      const Cover earlier = std::exchange(now.snapshots.sharing, {});
      MENDFS_TRY_VOID(add_to_cover(state_, now.snapshots.sharing, earlier));
      MENDFS_TRY_VOID(add_to_cover(state_, now.snapshots.sharing, cover, now.snapshots.bytes_at));
    }
    now.snapshots.saved_at = newest_;
    state_.put_record(key, now);
    return {};
  }

  Result<void> mark_above(const InodeRecord& record) {
    if (!marks_changes_ || record.is_orphan() || record.inode() == kRootInode) return {};
    MENDFS_TRY(const std::set<InodeNumber> directories, directories_of(state_, record));
    for (const InodeNumber directory : directories) MENDFS_TRY_VOID(mark_changed(state_, directory, newest_));
    return {};
  }

  /// A directory takes along the snapshots that have it, for all that is below it.
  Result<void> record_move(InodeNumber directory, const std::string& key, const std::string& value) {
    MENDFS_TRY(const FolderRecord now, unpack<FolderRecord>(value));
    MENDFS_TRY(const std::optional<FolderRecord> before, state_.get_record<FolderRecord>(key));
    if (!before || now.parent == before->parent || now.parent == 0) return {};
    MENDFS_TRY(FolderSnapshots folder, load_folder_snapshots(state_, directory));
    MENDFS_TRY(folder.carried, cover_of_directory(state_, directory, newest_));
    std::erase_if(folder.carried, [&](const SnapshotSpan& span) { return span.folder == directory; });
    folder.moved_at = newest_;
    state_.put_record(keys::folder_snapshots(directory), folder);
    return {};
  }

  State& state_;
  const State::Changes& changes_;
  SnapshotId newest_;
  bool marks_changes_;
};

}  // namespace

Result<void> save_for_snapshots(State& state, Level level) {
  MENDFS_TRY(const SnapshotTotals totals, load_snapshot_totals(state));
  if (totals.count == 0) return {};
  State::Changes changes = state.lift_changes();
  Result<void> saved = Saver(state, changes, totals.newest, level).save_all();
  state.lay_under(std::move(changes));
  return saved;
}

Result<bool> file_saved(State& state, const std::string& saved_key, const SavedRecord& record) {
  MENDFS_TRY(const std::vector<SnapshotId> ids, snapshots_in(state, record.cover));
  if (ids.empty()) return false;
  state.put_record(saved_key, record);
  // It is filed under the newest snapshot. Older ones are mostly deleted first, and then have nothing to pass on.
  state.put(keys::filed(std::ranges::max(ids)) + saved_key, {});
  return true;
}

Result<std::optional<SavedRecord>> find_saved(State& state, const std::string& key, SnapshotId snapshot) {
  std::optional<std::string> found;
  MENDFS_TRY_VOID(state.scan(keys::saved(key, snapshot), keys::saved(key, UINT64_MAX),
                             [&](std::string_view, std::string_view value) {
                               found = value;
                               return false;
                             }));
  if (!found) return std::optional<SavedRecord>();
  MENDFS_TRY(SavedRecord saved, unpack_saved<SavedRecord>(state, *found));
  return std::optional<SavedRecord>(std::move(saved));
}

Result<std::vector<SnapshotId>> snapshots_with_removed(State& state, InodeNumber directory) {
  const std::string key = keys::inode(directory);
  std::vector<std::string> found;
  MENDFS_TRY_VOID(
      state.scan(keys::saved(key, 0), keys::saved(key, UINT64_MAX), [&](std::string_view, std::string_view value) {
        found.emplace_back(value);
        return true;
      }));
  Cover cover;
  for (const std::string& value : found) {
    MENDFS_TRY(const SavedRecord saved, unpack_saved<SavedRecord>(state, value));
    cover.insert(cover.end(), saved.cover.begin(), saved.cover.end());
  }
  return snapshots_in(state, cover);
}

Result<std::vector<NamedValue>> all_xattrs(State& state, const InodeRecord& record) {
  std::vector<NamedValue> xattrs;
  if (record.xattr_count == 0) return xattrs;
  const std::string prefix = keys::xattrs(record.inode());
  MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), [&](std::string_view key, std::string_view value) {
    xattrs.push_back({std::string(key.substr(keys::kXattrNameOffset)), std::string(value)});
    return true;
  }));
  return xattrs;
}

}  // namespace mendfs::metaserver
