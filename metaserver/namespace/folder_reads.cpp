// What the namespace answers about sums, quotas and the trash.
#include <algorithm>
#include <utility>

#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/trash.h"

namespace mendfs::metaserver {
namespace {

/// Of the directories that have had one name, the newest are found: so many at least, and twice as many at most.
constexpr std::size_t kFormerDirectoriesMin = 64;

/// Reads up to `count_max` records, with their keys.
template <class Record>
Result<std::vector<std::pair<std::string, Record>>> trash_records_in(State& state, const std::string& begin,
                                                                     const std::string& end, std::size_t count_max) {
  std::vector<std::pair<std::string, Record>> found;
  bool readable = true;
  MENDFS_TRY_VOID(state.scan(begin, end, [&](std::string_view key, std::string_view value) {
    Result<Record> record = unpack<Record>(value);
    readable = record.ok();
    if (readable) found.emplace_back(key, std::move(*record));
    return readable && found.size() < count_max;
  }));
  if (!readable) return state.damaged("the metadata store holds a trash that cannot be read");
  return found;
}

}  // namespace

Result<InodeRecord> Namespace::record(InodeNumber inode) { return load_inode(state_, inode); }

Result<bool> Namespace::are_names_counted() {
  MENDFS_TRY(const CountedNames counted, load_counted_names(state_));
  return counted.is_done;
}

Result<FolderRecord> Namespace::folder(InodeNumber directory) { return load_folder(state_, directory); }

Result<std::vector<InodeNumber>> Namespace::directories(InodeNumber after, std::size_t count_max) {
  std::vector<InodeNumber> found;
  // The sums of the trash are stored behind all directories, under numbers that are no inodes.
  const std::string end = keys::folder(kTrashedSnapshotFiles);
  if (after >= kTrashedSnapshotFiles) return found;
  MENDFS_TRY_VOID(state_.scan(keys::folder(after + 1), end, [&](std::string_view key, std::string_view) {
    found.push_back(keys::big_endian_at(key, 1));
    return found.size() < count_max;
  }));
  return found;
}

Result<std::set<InodeNumber>> Namespace::parents(InodeNumber file) {
  MENDFS_TRY(const InodeRecord found, load_inode(state_, file));
  if (found.is_orphan() || found.parent == 0) return std::set<InodeNumber>();
  return directories_of(state_, found);
}

Result<std::vector<Ancestor>> Namespace::ancestors(InodeNumber inode) {
  MENDFS_TRY(const InodeRecord found, load_inode(state_, inode));
  return ancestors_of(state_, found);
}

Result<std::vector<Ancestor>> Namespace::quotas(InodeNumber inode) {
  MENDFS_TRY(const CountedNames counted, load_counted_names(state_));
  if (!counted.has_quotas) return std::vector<Ancestor>();
  MENDFS_TRY(const InodeRecord found, load_inode(state_, inode));
  MENDFS_TRY(std::vector<Ancestor> folders, folders_from(state_, found.is_directory() ? inode : found.parent));
  std::erase_if(folders,
                [](const Ancestor& one) { return one.folder.quota_bytes == 0 && one.folder.quota_files == 0; });
  return folders;
}

Result<std::vector<protocol::Room>> Namespace::rooms(InodeNumber inode) {
  MENDFS_TRY(const std::vector<Ancestor> folders, quotas(inode));
  std::vector<protocol::Room> found;
  for (const Ancestor& above : folders) {
    const std::uint64_t quota = above.folder.quota_bytes;
    if (quota != 0) found.push_back({above.inode, quota - std::min(quota, above.folder.sums.bytes()), applied_index_});
  }
  return found;
}

Result<Duration> Namespace::retention(InodeNumber directory) { return retention_in(state_, directory); }

Result<TrashTotals> Namespace::trash_totals() { return load_trash_totals(state_); }

Result<EarlyExpiries> Namespace::early_expiries() {
  MENDFS_TRY(std::optional<EarlyExpiries> all, state_.get_record<EarlyExpiries>(keys::early_expiries()));
  return std::move(all).value_or(EarlyExpiries());
}

Result<std::optional<TrashRecord>> Namespace::trash_entry(std::uint64_t id) { return find_trash(state_, id); }

Result<std::vector<TrashRecord>> Namespace::trash_after(std::uint64_t id, std::size_t count_max, std::uint64_t last) {
  MENDFS_TRY(const TrashTotals totals, trash_totals());
  std::vector<TrashRecord> entries;
  last = std::min(last, totals.last_id);
  if (totals.count == 0 || id >= last || last < totals.first_id) return entries;
  const std::string begin = keys::trash(std::max(id + 1, totals.first_id));
  MENDFS_TRY(auto found, trash_records_in<TrashRecord>(state_, begin, keys::trash(last + 1), count_max));
  entries.reserve(found.size());
  for (auto& [key, entry] : found) entries.push_back(std::move(entry));
  return entries;
}

Result<std::vector<std::uint64_t>> Namespace::trash_due(WallTime now, std::size_t count_max, const TrashEnd& after) {
  MENDFS_TRY(const TrashTotals totals, trash_totals());
  std::vector<std::uint64_t> ids;
  if (totals.count == 0 || now < totals.first_end) return ids;
  if (now < after.until) return ids;
  const std::string begin = std::max(keys::trash_end(totals.first_end, 0), keys::trash_end(after.until, after.id + 1));
  MENDFS_TRY_VOID(state_.scan(begin, keys::trash_end(now, UINT64_MAX), [&](std::string_view key, std::string_view) {
    ids.push_back(keys::big_endian_at(key, keys::kTrashEndIdOffset));
    return ids.size() < count_max;
  }));
  return ids;
}

Result<std::vector<TrashedList>> Namespace::trashed_from(const TrashPlace& from, std::size_t count_max) {
  const std::string begin = keys::trashed_name(from.parent, from.hash, from.directory, "");
  const std::string end = keys::after_prefix(begin.substr(0, 1));
  MENDFS_TRY(auto found, trash_records_in<TrashedName>(state_, begin, end, count_max));
  std::vector<TrashedList> lists;
  lists.reserve(found.size());
  for (auto& [key, named] : found) {
    const TrashPlace place{keys::big_endian_at(key, 1), keys::big_endian_at(key, 9), keys::big_endian_at(key, 17)};
    lists.push_back({place, key.substr(keys::kTrashedNameOffset), std::move(named.ids)});
  }
  return lists;
}

Result<TrashedName> Namespace::trashed_files(InodeNumber parent, const std::string& name) {
  return trashed_files_named(state_, parent, name);
}

Result<std::vector<InodeNumber>> Namespace::trashed_directories(InodeNumber parent, const std::string& name) {
  MENDFS_TRY(const Dentries dentries, Dentries::open(state_, parent));
  const std::uint64_t hash = dentries.hash(name);
  MENDFS_TRY(InodeNumber high, inode_high());
  // The store is read forwards only. So if there are too many, bisection finds where the newest begin.
  for (InodeNumber low = 1, from = 1;; from = low + (high - low + 1) / 2) {
    std::vector<InodeNumber> directories;
    MENDFS_TRY_VOID(state_.scan(keys::trashed_name(parent, hash, from, ""), keys::trashed_name(parent, hash + 1, 0, ""),
                                [&](std::string_view key, std::string_view) {
                                  if (key.substr(keys::kTrashedNameOffset) == name)
                                    directories.push_back(keys::big_endian_at(key, 17));
                                  return directories.size() <= 2 * kFormerDirectoriesMin;
                                }));
    const bool has_too_many = directories.size() > 2 * kFormerDirectoriesMin;
    const bool has_too_few = from > 1 && directories.size() < kFormerDirectoriesMin;
    if (high <= low + 1 || (!has_too_many && !has_too_few)) return directories;
    (has_too_many ? low : high) = from;
  }
}

}  // namespace mendfs::metaserver
