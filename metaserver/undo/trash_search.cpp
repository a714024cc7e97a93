#include "metaserver/undo/trash_search.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <utility>

#include "base/page_size.h"

namespace mendfs::metaserver {
namespace {

/// So many are handled in one turn of the loop, while other requests wait.
constexpr std::size_t kTrashedNamesAtOnce = 64;
/// If many folders have had one path, only so many of the newest are searched for versions.
constexpr std::size_t kFormerFoldersMax = 64;
constexpr std::size_t kCursorDigits = 16;

std::string cursor_of(const TrashPlace& place, std::uint64_t id) {
  return fmt::format("{:016x}{:016x}{:016x}{:016x}", place.parent, place.hash, place.directory, id);
}

/// Adds the entry if the user sees it.
Result<void> add_trashed(Subject& subject, const Subject::Folder* parent, std::uint64_t id, std::string cursor,
                         std::vector<Trashed>& found) {
  MENDFS_TRY(std::optional<TrashRecord> entry, subject.names().trash_entry(id));
  if (!entry) return subject.names().damaged("the metadata store lacks an entry of the trash");
  MENDFS_TRY(protocol::Attributes inode, subject.names().attributes(entry->inode));
  if (subject.may_see(*parent, *entry, inode))
    found.push_back({std::move(*entry), std::move(inode), parent, std::move(cursor)});
  return {};
}

/// Returns the folders that have or have had this name in one of these.
Result<std::vector<InodeNumber>> folders_named(Namespace& names, const std::vector<InodeNumber>& parents,
                                               const std::string& name) {
  std::vector<InodeNumber> live;
  std::vector<InodeNumber> all;
  for (const InodeNumber parent : parents) {
    const Result<protocol::Attributes> now = names.lookup(parent, name);
    if (!now.ok() && now.code() != ErrorCode::NotFound) return now.error();
    if (now.ok() && S_ISDIR(now->mode)) live.push_back(now->inode);
    MENDFS_TRY(const std::vector<InodeNumber> former, names.trashed_directories(parent, name));
    all.insert(all.end(), former.begin(), former.end());
  }
  std::ranges::sort(all, std::greater());
  all.resize(std::min(all.size(), kFormerFoldersMax));
  all.insert(all.end(), live.begin(), live.end());
  return all;
}

/// Returns the folders that have or have had the first `depth` names of the path.
Result<std::vector<InodeNumber>> folders_on_path(Subject& subject, std::size_t depth) {
  std::vector<InodeNumber> folders{kRootInode};
  for (std::size_t i = 0; i < depth; ++i) {
    MENDFS_TRY(folders, folders_named(subject.names(), folders, subject.path()[i]));
  }
  return folders;
}

/// Returns the files that have had the subject's path followed by `ending`, the newest first.
Result<std::vector<Trashed>> trashed_with_ending(Subject& subject, const char* ending) {
  const std::vector<std::string>& path = subject.path();
  std::vector<Trashed> found;
  if (path.empty()) return found;
  MENDFS_TRY(const std::vector<InodeNumber> folders, folders_on_path(subject, path.size() - 1));
  for (const InodeNumber folder : folders) {
    MENDFS_TRY(const Subject::Folder* const parent, subject.folder(folder));
    if (!subject.covers(*parent, path.back())) continue;
    MENDFS_TRY(const TrashedName named, subject.names().trashed_files(folder, path.back() + ending));
    for (const std::uint64_t id : named.ids) MENDFS_TRY_VOID(add_trashed(subject, parent, id, "", found));
  }
  std::ranges::sort(found, std::greater(), [](const Trashed& one) { return one.entry.id; });
  return found;
}

}  // namespace

Result<void> TrashSearch::begin_at(const std::string& cursor) {
  if (cursor.empty()) return {};
  const Error wrong{ErrorCode::InvalidArgument, "no page of the trash begins there"};
  const std::array parts{&place_.parent, &place_.hash, &place_.directory, &first_id_};
  if (cursor.size() != parts.size() * kCursorDigits) return wrong;
  const char* at = cursor.data();
  for (std::uint64_t* part : parts) {
    if (std::from_chars(at, at + kCursorDigits, *part, 16).ptr != at + kCursorDigits) return wrong;
    at += kCursorDigits;
  }
  return {};
}

std::string TrashSearch::cursor() const { return cursor_of(place_, first_id_); }

Task<void> TrashSearch::load() {
  Namespace& names = subject_.names();
  const Result<std::vector<TrashedList>> lists =
      co_await names.without_blocking([&] { return names.trashed_from(place_, page_size(kTrashedNamesAtOnce)); });
  if (!lists.ok()) co_return;
  std::vector<InodeNumber> parents;
  for (const TrashedList& list : *lists) parents.push_back(list.place.parent);
  co_await names.load_each(std::move(parents), [&](InodeNumber parent) { return names.ancestors(parent); });
  std::vector<std::uint64_t> ids;
  for (const TrashedList& list : *lists) {
    const Result<const Subject::Folder*> parent = subject_.folder(list.place.parent);
    if (parent.ok() && subject_.covers(**parent, list.name)) ids.insert(ids.end(), list.ids.begin(), list.ids.end());
  }
  co_await names.load_each(std::move(ids), [&](std::uint64_t id) {
    const Result<std::optional<TrashRecord>> entry = names.trash_entry(id);
    return entry.ok() && entry->has_value() && names.record((*entry)->inode).ok();
  });
}

Result<std::vector<Trashed>> TrashSearch::next() {
  MENDFS_TRY(const std::vector<TrashedList> lists,
             subject_.names().trashed_from(place_, page_size(kTrashedNamesAtOnce)));
  is_done_ = lists.size() < page_size(kTrashedNamesAtOnce);
  std::vector<Trashed> found;
  for (const TrashedList& list : lists) {
    const TrashPlace& at = list.place;
    const std::uint64_t first = at == place_ ? first_id_ : 0;
    first_id_ = 0;
    MENDFS_TRY(const Subject::Folder* const parent, subject_.folder(at.parent));
    const bool is_elsewhere = !parent->is_on_way || !parent->may_search || parent->depth < subject_.base_depth();
    place_ = is_elsewhere ? TrashPlace{at.parent + 1, 0, 0} : TrashPlace{at.parent, at.hash, at.directory + 1};
    if (!subject_.covers(*parent, list.name)) continue;
    for (const std::uint64_t id : list.ids) {
      if (id < first) continue;
      MENDFS_TRY_VOID(add_trashed(subject_, parent, id, cursor_of(at, id), found));
    }
  }
  return found;
}

Result<std::vector<Trashed>> trashed_versions(Subject& subject) { return trashed_with_ending(subject, ""); }

Result<std::vector<Trashed>> trashed_versions_and_backups(Subject& subject) {
  MENDFS_TRY(std::vector<Trashed> found, trashed_versions(subject));
  MENDFS_TRY(std::vector<Trashed> backups, trashed_with_ending(subject, "~"));
  // A gateway names no process. There NAME~ is an object of its own, and not an editor's backup.
  for (Trashed& one : backups)
    if (S_ISREG(one.inode.mode) && one.entry.by.process != 0) found.push_back(std::move(one));
  std::ranges::sort(found, std::greater(), [](const Trashed& one) { return one.entry.id; });
  return found;
}

Result<bool> may_be_folder(Subject& subject) {
  MENDFS_TRY(const std::vector<InodeNumber> folders, folders_on_path(subject, subject.path().size()));
  return !folders.empty();
}

protocol::TrashEntry describe(const Subject& subject, const Trashed& trashed) {
  const TrashRecord& entry = trashed.entry;
  return {.id = entry.id,
          .path = subject.rest_of(*trashed.parent, entry.name).substr(0, protocol::kPathSizeMax),
          .inode = entry.inode,
          .mode = trashed.inode.mode,
          .uid = trashed.inode.uid,
          .size = trashed.inode.size,
          .mtime = trashed.inode.mtime,
          .time = entry.time,
          .until = entry.until,
          .reason = entry.reason,
          .by = entry.by,
          .client = entry.client};
}

}  // namespace mendfs::metaserver
