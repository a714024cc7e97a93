#include "gateway/s3/store/sorted_folders.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>
#include <utility>

#include "gateway/files/beside_loop.h"
#include "gateway/files/upload.h"
#include "gateway/s3/wire/hasher.h"
#include "gateway/s3/wire/keys.h"

namespace mendfs::gateway::s3 {
namespace {

constexpr std::size_t kSortedBytesMax = 128u << 20;
constexpr std::size_t kPausesMax = 4096;
constexpr Duration kPauseMax = std::chrono::minutes(5);

/// Returns nothing for a name that no listing shows.
std::optional<std::string> listed_name(const std::string& name, std::uint32_t mode) {
  if (is_draft_name(name) || name == kUploadsFolder) return std::nullopt;
  if (S_ISDIR(mode)) return as_key(name) + "/";
  return S_ISREG(mode) ? std::optional(as_key(name)) : std::nullopt;
}

/// Says whether each of these names is there now.
using NameChanges = std::map<std::string, bool>;

SortedFolders::Names with_changes(SortedFolders::Names old, const NameChanges& changes) {
  SortedFolders::Names names;
  names.reserve(old.size() + changes.size());
  auto rest = old.begin();
  for (const auto& [name, is_there] : changes) {
    const auto place = std::lower_bound(rest, old.end(), name);
    std::move(rest, place, std::back_inserter(names));
    rest = place != old.end() && *place == name ? std::next(place) : place;
    if (is_there) names.push_back(name);
  }
  std::move(rest, old.end(), std::back_inserter(names));
  return names;
}

}  // namespace

void SortedFolders::pause(const std::string& place, Moment begun) {
  const Time time = tree_.loop().now();
  if (pauses_.size() >= kPausesMax) pauses_.clear();
  Pause& pause = pauses_[hash_of(Algorithm::Sha256, place)];
  pause = {std::max(pause.begun, begun), time + kPauseMax};
}

SortedFolders::Moment SortedFolders::resume(const std::string& place) {
  const auto found = pauses_.find(hash_of(Algorithm::Sha256, place));
  return found != pauses_.end() && tree_.loop().now() < found->second.end ? found->second.begun : now();
}

Task<Result<std::shared_ptr<const SortedFolders::Names>>> SortedFolders::names_of(protocol::Attributes folder,
                                                                                  Moment begun) {
  const NameLocks::Name whole(folder.inode, "");
  const NameLocks::Lock turn = co_await reading_.lock(whole);
  Kept kept;
  if (const auto found = kept_.find(folder.inode); found != kept_.end()) {
    Kept& old = *found->second;
    const bool is_unchanged = old.content_change == folder.content_change;
    if (is_unchanged) old.as_of = std::max(old.as_of, begun);
    if (is_unchanged || (old.as_of >= begun && old.names->size() > protocol::kDirectoryPageMax)) {
      by_use_.splice(by_use_.begin(), by_use_, found->second);
      co_return old.names;
    }
    kept = old;
    forget(folder.inode);
  }
  kept.inode = folder.inode;
  kept.content_change = folder.content_change;
  kept.as_of = now();
  MENDFS_CO_TRY(const bool has_caught_up, co_await catch_up(&kept));
  if (!has_caught_up) MENDFS_CO_TRY_VOID(co_await read(&kept));
  keep(kept);
  co_return kept.names;
}

/// Applies the changes since the folder was read. Returns false if it has to be read anew.
Task<Result<bool>> SortedFolders::catch_up(Kept* folder) {
  if (folder->position.epoch == 0) co_return false;
  NameChanges changes;
  for (bool has_more = true; has_more;) {
    MENDFS_CO_TRY(const protocol::ChangedNamesRequest::Answer page,
                  co_await tree_.in_time(tree_.filesystem().changed_names(folder->inode, folder->position)));
    // Others may change names faster than this loop fetches them, so it gives up at some point.
    if (!page.is_known || changes.size() > 2 * folder->names->size()) co_return false;
    for (const protocol::ChangedName& changed : page.names) {
      const std::string key = as_key(changed.name);
      changes[key] = changes[key + "/"] = false;
      if (const std::optional<std::string> name = listed_name(changed.name, changed.mode)) changes[*name] = true;
    }
    folder->position = page.up_to;
    has_more = page.has_more;
  }
  // A listing that is under way keeps the names that it has.
  const bool is_shared = folder->names.use_count() > 1;
  std::function<std::shared_ptr<Names>()> merge = [old = folder->names, is_shared, all = std::move(changes)] {
    return std::make_shared<Names>(with_changes(is_shared ? Names(*old) : std::move(*old), all));
  };
  folder->names = co_await beside_loop(tree_.loop(), threads_, std::move(merge));
  co_return true;
}

Task<Result<void>> SortedFolders::read(Kept* folder) {
  client::Filesystem& filesystem = tree_.filesystem();
  const auto names = folder->names = std::make_shared<Names>();
  folder->position = {};
  client::ListForm form = client::ListForm::NamesWithAttributes;
  std::uint64_t cookie = 0;
  for (bool has_more = true; has_more;) {
    MENDFS_CO_TRY(
        const protocol::ReadDirectoryReply page,
        co_await tree_.in_time(filesystem.read_directory(folder->inode, cookie, protocol::kDirectoryPageMax, form)));
    has_more = !page.end && !page.entries.empty();
    if (has_more && form != client::ListForm::Fresh) {
      // The folder is large. So it is read from the start, at a position from which it can catch up later.
      MENDFS_CO_TRY(const protocol::ChangedNamesRequest::Answer none,
                    co_await tree_.in_time(filesystem.changed_names(folder->inode, folder->position)));
      folder->position = none.up_to;
      form = client::ListForm::Fresh;
      continue;
    }
    for (const protocol::Dentry& entry : page.entries) {
      cookie = entry.cookie;
      if (std::optional<std::string> name = listed_name(entry.name, entry.attributes.mode))
        names->push_back(std::move(*name));
    }
  }
  std::function<Unit()> sort = [names] {
    std::sort(names->begin(), names->end());
    names->shrink_to_fit();
    return Unit();
  };
  if (names->size() <= protocol::kDirectoryPageMax)
    sort();
  else
    (void)co_await beside_loop(tree_.loop(), threads_, std::move(sort));
  co_return Result<void>{};
}

void SortedFolders::keep(Kept kept) {
  kept.cost = 256;
  for (const std::string& name : *kept.names) kept.cost += sizeof(std::string) + name.size();
  cost_ += kept.cost;
  // Small folders are evicted first: a listing must not drive out the large folder that it is in the middle of. One
  // large folder may take more than all the room.
  for (auto old = by_use_.end(); cost_ > kSortedBytesMax && old != by_use_.begin();) {
    const auto candidate = std::prev(old);
    if (candidate->names->size() <= protocol::kDirectoryPageMax)
      forget(candidate->inode);
    else
      old = candidate;
  }
  while (cost_ > kSortedBytesMax && by_use_.size() > 1) forget(by_use_.back().inode);
  by_use_.push_front(std::move(kept));
  kept_[by_use_.front().inode] = by_use_.begin();
}

void SortedFolders::forget(InodeNumber folder) {
  const auto found = kept_.find(folder);
  if (found == kept_.end()) return;
  cost_ -= found->second->cost;
  by_use_.erase(found->second);
  kept_.erase(found);
}

}  // namespace mendfs::gateway::s3
