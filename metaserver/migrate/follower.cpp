#include "metaserver/migrate/follower.h"

#include <sys/stat.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "metaserver/migrate/preconditions.h"
#include "metaserver/migrate/room_to_migrate.h"
#include "metaserver/placement/pool_plan.h"
#include "protocol/common/timing.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::metaserver {
namespace {

using Folders = std::map<InodeNumber, FollowingRecord>;

constexpr auto kFollowEvery = std::chrono::seconds(1);
/// A file that could not follow is tried again after so long, and each time after twice as long. Where somebody changes
/// a large one all the time, copying it in vain takes a third of the time at most.
constexpr Duration kFirstPause = std::chrono::seconds(1);
constexpr Duration kLastPause = std::chrono::seconds(15);
constexpr int kPausePerAttempt = 2;
/// So much is looked at before others have their turn.
constexpr std::size_t kFoldersAtOnce = 64;
constexpr std::uint32_t kNamesAtOnce = 32;
/// A small file waits for three syncs and little else, and all that are moved together share these. Large ones gain
/// nothing from each other, and their bytes would keep the loop from people's questions: they go alone.
constexpr std::size_t kMovingCountMax = 64;
constexpr std::uint64_t kMovingSizeMax = 2u << 20;
/// A copy takes space before its file gives some free. The last percents are for people.
constexpr std::uint64_t kSpaceKeptFree = 20;  // one part in so many
/// Further moved files are not listed in memory. A search finds them later.
constexpr std::size_t kMovedFilesListedMax = 10'000;
constexpr std::size_t kInodesSearchedAtOnce = 256;

constexpr const char* kAwaitsAdministrator =
    "the leader changed while the folder's copies were being lowered, and cannot tell which files were moved in "
    "meanwhile. To lower all files in the folder, and all subfolders that have its former settings, repeat `mend set` "
    "with its present values";

/// Returns the highest number of copies of any folder, or 0 if no file has fewer copies than that.
Result<std::uint32_t> copies_worth_a_search(Namespace& names) {
  MENDFS_TRY(const PoolState state, PoolState::read(names));
  std::uint32_t of_folders = 0;
  std::uint32_t of_files = UINT32_MAX;
  for (const auto& [ring, use] : state.rings) {
    if (use.directories > 0) of_folders = std::max(of_folders, ring.copy_count);
    if (use.files > 0) of_files = std::min(of_files, ring.copy_count);
  }
  return of_files < of_folders ? of_folders : 0;
}

/// The redundancy, the stripe and each other setting are inherited if the folder has them as its parent had `before`.
RedundancyKeeper::Wanted inherited(const StorageSetting& own, const std::vector<StorageSetting>& before,
                                   const StorageSetting& parent) {
  RedundancyKeeper::Wanted wanted;
  if (std::ranges::any_of(before, [&](const Redundancy& old) { return old == static_cast<const Redundancy&>(own); }))
    wanted = {parent.block_size, parent.copy_count, parent.write_min};
  if (own.chosen_stripe() != parent.chosen_stripe() &&
      std::ranges::count(before, own.chosen_stripe(), &StorageSetting::chosen_stripe) > 0)
    wanted.stripe_size = std::max(parent.chosen_stripe(), wanted.block_size.value_or(own.block_size));
  const SettingValues of_folder = own.inherited.values();
  const SettingValues of_parent = parent.inherited.values();
  for (const StorageSetting& old : before) {
    for (const auto& [name, former] : old.inherited.values())
      if (of_folder.at(name) == former && of_parent.at(name) != former) wanted.inherited[name] = of_parent.at(name);
  }
  return wanted;
}

}  // namespace

Follower::Follower(Leading& leading, const RestoreGate& gate, HeldBytes& held, SpaceMeter& space,
                   SessionKeeper& sessions, RedundancyKeeper& redundancy, Lowerings& lowerings, FileMover& mover)
    : leading_(leading),
      gate_(gate),
      held_(held),
      space_(space),
      sessions_(sessions),
      redundancy_(redundancy),
      lowerings_(lowerings),
      mover_(mover),
      turns_(leading.loop, 1),
      moved_(leading.loop),
      job_(leading.jobs, {.name = "migration", .every = kFollowEvery}, [this] { return step(); }) {}

Task<void> Follower::begin() {
  co_await mover_.begin();
  has_begun_ = true;
  job_.wake();
}

/// This must precede the end of any migration, which would end the doubt about its subfolders.
Task<Result<void>> Follower::log_doubts() {
  for (InodeNumber after = 0;;) {
    MENDFS_CO_TRY(const Folders folders, leading_.names.following(after, page_size(kFoldersAtOnce)));
    if (folders.empty()) break;
    for (const auto& folder : folders) MENDFS_CO_TRY_VOID(co_await lowerings_.log_doubt(folder.first));
    after = folders.rbegin()->first;
    co_await turn_for_long(leading_.loop);
  }
  are_doubts_logged_ = true;
  co_return Result<void>();
}

/// Goes once through all folders. If some have followed, those in them may have to follow now.
Task<Result<Progress>> Follower::step() {
  Progress progress;
  if (!has_begun_) co_return progress;
  if (!are_doubts_logged_) MENDFS_CO_TRY_VOID(co_await log_doubts());
  for (InodeNumber after = 0;;) {
    MENDFS_CO_TRY(const Folders folders, leading_.names.following(after, page_size(kFoldersAtOnce)));
    if (folders.empty()) break;
    std::vector<Task<Result<bool>>> all;
    all.reserve(folders.size());
    for (const auto& [folder, record] : folders) all.push_back(follow(folder, record));
    const std::vector<Result<bool>> outcomes = co_await all_of(leading_.loop, std::move(all));
    for (const Result<bool>& outcome : outcomes) progress.add(outcome);
    after = folders.rbegin()->first;
  }
  progress.add(co_await follow_moved_files());
  progress.has_more = progress.has_more || (searched_up_to_.has_value() && !is_list_of_moved_full());
  if (!progress.has_more) co_await mover_.rest();
  co_return progress;
}

void Follower::raise_copies(InodeNumber file) {
  if (is_list_of_moved_full())
    is_search_due_ = true;
  else
    folders_[kMovedFiles].files.try_emplace(file);
}

bool Follower::is_list_of_moved_full() { return folders_[kMovedFiles].files.size() >= page_size(kMovedFilesListedMax); }

bool Follower::may_weaken(InodeNumber folder, InodeNumber inode) {
  const Lowerings::Extent extent = lowerings_.extent(folder);
  if (extent == Lowerings::Extent::Unknown) {
    rare_branch<"migration: a new leader does not know what was moved in">();
    folders_[folder].awaits_administrator = true;
    return false;
  }
  return extent != Lowerings::Extent::Nothing && !lowerings_.is_exempt(folder, inode);
}

Task<Result<bool>> Follower::follow_moved_files() {
  co_await retry_files(kMovedFiles);
  const Result<void> searched = co_await search_moved_files();
  co_await until_files_are_tried(kMovedFiles);
  if (!searched.ok()) {
    searched_up_to_.reset();
    is_search_due_ = true;
    co_return searched.error();
  }
  for (const auto& [inode, file] : folders_[kMovedFiles].files)
    if (!file.reason.empty()) co_return Error{ErrorCode::Busy, "a moved file cannot be migrated: " + file.reason};
  co_return false;
}

/// Continues the search for about a second, so that other migrations do not wait for all of it.
Task<Result<void>> Follower::search_moved_files() {
  if (!searched_up_to_ && !is_search_due_) co_return Result<void>();
  if (!searched_up_to_) {
    searched_up_to_ = 0;
    is_search_due_ = false;
  }
  MENDFS_CO_TRY(const std::uint32_t copies, copies_worth_a_search(leading_.names));
  const auto is_candidate = [copies](const protocol::Attributes& file) {
    return S_ISREG(file.mode) && file.link_count > 0 && file.layout.copy_count < copies;
  };
  const auto read_page = [&] { return leading_.names.inodes(*searched_up_to_, page_size(kInodesSearchedAtOnce)); };
  const auto read_parents = [&](const protocol::Attributes& file) {
    return is_candidate(file) && strongest_parent(file.inode).ok();
  };
  for (const Time end = leading_.loop.now() + kFollowEvery; copies > 0;) {
    if (leading_.loop.now() >= end || is_list_of_moved_full()) co_return Result<void>();
    co_await turn_for_long(leading_.loop);
    MENDFS_CO_TRY(const InodePage page, co_await leading_.names.without_blocking(read_page, read_parents));
    for (const protocol::Attributes& file : page)
      if (is_candidate(file) && !is_waiting(kMovedFiles, file.inode) && !is_waiting_in_parent(file.inode))
        co_await begin_file(kMovedFiles, file.inode, std::string());
    if (page.last == 0) break;
    searched_up_to_ = page.last;
  }
  searched_up_to_.reset();
  co_return Result<void>();
}

bool Follower::is_waiting(InodeNumber folder, InodeNumber inode) const {
  const auto known = folders_.find(folder);
  return known != folders_.end() && known->second.files.contains(inode);
}

bool Follower::is_waiting_in_parent(InodeNumber inode) {
  const Result<InodeNumber> parent = strongest_parent(inode);
  return parent.ok() && is_waiting(*parent, inode);
}

Task<void> Follower::retry_files(InodeNumber folder) {
  const std::map<InodeNumber, Waiting> files = folders_[folder].files;
  for (const auto& [inode, file] : files)
    if (leading_.loop.now() >= file.next) co_await begin_file(folder, inode, file.name);
  co_await until_files_are_tried(folder);
}

Task<Result<bool>> Follower::follow(InodeNumber folder, FollowingRecord record) {
  const std::uint64_t since = record.since;
  // The last round has waited for its files.
  MENDFS_ASSERT(folders_[folder].moving_count == 0);
  if (folders_[folder].since != since) {
    folders_[folder] = {};
    for (bool has_seen_all = false; !has_seen_all;) {
      std::vector<StorageSetting> before = record.before;
      const Result<bool> walked = co_await walk(folder, std::move(before));
      co_await until_files_are_tried(folder);
      if (!walked.ok() && walked.code() != ErrorCode::StaleHandle) co_return walked.error();
      has_seen_all = !walked.ok() || *walked;
    }
    folders_[folder].since = since;
  } else {
    co_await retry_files(folder);
  }
  if (const auto& files = folders_[folder].files; !files.empty())
    co_return Error{ErrorCode::Busy, "a file cannot be migrated: " + files.begin()->second.reason};
  if (folders_[folder].awaits_administrator) {
    // Nobody can set a deleted folder, and it has nothing left to lower.
    const Result<InodeRecord> now = leading_.names.record(folder);
    if (now.ok() && now->entry_count > 0) co_return Error{ErrorCode::Busy, kAwaitsAdministrator};
  }
  folders_.erase(folder);
  MENDFS_CO_TRY_VOID(co_await lowerings_.end(folder, since));
  co_return true;
}

/// A rename can take a file to a page that was read already. So with each page come the names that have changed.
Task<Result<bool>> Follower::walk(InodeNumber folder, std::vector<StorageSetting> before) {
  bool has_seen_all = true;
  protocol::ChangedNamesRequest::Answer changed = leading_.feed.changed_names(folder, {});
  for (NamesRead page; !page.end || changed.has_more || folders_[folder].moving_count > 0;) {
    // The last files may take long, and others may be moved in meanwhile.
    if (page.end && !changed.has_more) co_await until_files_are_tried(folder);
    {
      const std::optional<Places::Guard> turn = co_await turns_.take(Time::max());
      co_await turn_for_long(leading_.loop);
    }
    if (!page.end) {
      const auto read_page = [&] { return leading_.names.read_directory(folder, page.next, kNamesAtOnce); };
      MENDFS_CO_TRY(page, co_await leading_.names.without_blocking(read_page));
    }
    std::vector<protocol::Dentry> entries = std::exchange(page.entries, {});
    changed = leading_.feed.changed_names(folder, changed.up_to);
    has_seen_all = has_seen_all && changed.is_known;
    for (const protocol::ChangedName& one : changed.names) {
      const Result<protocol::Attributes> found = leading_.names.lookup(folder, one.name);
      if (found.code() == ErrorCode::NotFound) continue;
      if (!found.ok()) co_return found.error();
      if (!protocol::is_in_snapshot(found->inode)) entries.push_back({one.name, 0, *found});
    }
    for (const protocol::Dentry& entry : entries) {
      const protocol::Attributes& found = entry.attributes;
      if (S_ISDIR(found.mode)) MENDFS_CO_TRY_VOID(co_await follow_as_folder(folder, found.inode, before));
      if (S_ISREG(found.mode) && !folders_[folder].files.contains(found.inode))
        co_await begin_file(folder, found.inode, entry.name);
    }
  }
  co_return has_seen_all;
}

/// One that was set as its parent was had inherited that. It is set anew, and then comes to its turn itself.
Task<Result<void>> Follower::follow_as_folder(InodeNumber parent, InodeNumber folder,
                                              std::vector<StorageSetting> before) {
  const Result<StorageSetting> present = redundancy_.of(folder);
  if (!present.ok()) co_return Result<void>();
  MENDFS_CO_TRY(const StorageSetting wanted, redundancy_.of(parent));
  const RedundancyKeeper::Wanted as_parent = inherited(*present, before, wanted);
  // Setting a folder to the values that it has already would lower the files in it that have more copies.
  const bool is_same = !as_parent.stripe_size && as_parent.inherited.empty() &&
                       static_cast<const Redundancy&>(*present) == static_cast<const Redundancy&>(wanted);
  const bool is_repeated =
      lowerings_.extent(parent) == Lowerings::Extent::Tree && !lowerings_.is_exempt(parent, folder);
  if (is_same && !is_repeated) co_return Result<void>();
  if (as_parent.copy_count && is_weaker(wanted, *present) && !may_weaken(parent, folder)) co_return Result<void>();
  if (!as_parent.copy_count && !as_parent.stripe_size && as_parent.inherited.empty()) co_return Result<void>();
  const Lowerings::Inheritance from{parent, *present};
  MENDFS_CO_TRY_VOID(co_await redundancy_.set(folder, as_parent, from));
  co_return Result<void>();
}

std::optional<InodeNumber> Follower::model_for(InodeNumber folder, InodeNumber inode) {
  const Result<StorageSetting> present = redundancy_.of(inode);
  if (!present.ok() || folders_[folder].linked.contains(inode)) return std::nullopt;
  const Result<StorageSetting> own = folder == kMovedFiles ? present : redundancy_.of(folder);
  if (!own.ok() || (folder != kMovedFiles && *own == *present)) return std::nullopt;
  // The file may have left the folder, or have a hard link in a folder with more copies.
  const Result<InodeNumber> strongest = strongest_parent(inode);
  const Result<StorageSetting> best = strongest.ok() ? redundancy_.of(*strongest) : own;
  if (!best.ok()) return std::nullopt;
  const bool is_overruled = folder == kMovedFiles ? best->copy_count > own->copy_count : is_weaker(*own, *best);
  if (folder == kMovedFiles && !is_overruled) return std::nullopt;
  const StorageSetting& wanted = is_overruled ? *best : *own;
  if (wanted == *present) return std::nullopt;
  if (is_weaker(wanted, *present) && !may_weaken(folder, inode)) return std::nullopt;
  return is_overruled ? *strongest : folder;
}

/// Of the folders in which the file has a name, returns one with the most copies and the highest write minimum.
Result<InodeNumber> Follower::strongest_parent(InodeNumber inode) {
  MENDFS_TRY(const std::set<InodeNumber> parents, leading_.names.parents(inode));
  Result<InodeNumber> strongest = Error{ErrorCode::NotFound, "the file is in no folder"};
  std::optional<StorageSetting> best;
  for (const InodeNumber parent : parents) {
    MENDFS_TRY(const StorageSetting setting, redundancy_.of(parent));
    if (best && !is_weaker(*best, setting)) continue;
    best = setting;
    strongest = parent;
  }
  return strongest;
}

/// Waits until the file can be moved beside those that are, and no longer.
Task<void> Follower::begin_file(InodeNumber folder, InodeNumber inode, std::string name) {
  if (!model_for(folder, inode)) {
    folders_[folder].files.erase(inode);
    co_return;
  }
  const std::optional<Places::Guard> turn = co_await turns_.take(Time::max());
  // What people have asked goes first.
  co_await turn_for_long(leading_.loop);
  const Result<protocol::Attributes> file = leading_.names.attributes(inode);
  const std::uint64_t size = file.ok() ? file->size : 0;
  while (!may_begin(inode, size)) (void)co_await moved_.next();
  MENDFS_ASSERT(!moving_.contains(inode));
  moving_[inode] = size;
  moving_size_ += size;
  ++folders_[folder].moving_count;
  scope_.spawn(follow_as_file(folder, inode, std::move(name)));
}

bool Follower::may_begin(InodeNumber inode, std::uint64_t size) const {
  if (moving_.empty()) return true;
  return !moving_.contains(inode) && moving_.size() < kMovingCountMax && moving_size_ + size <= kMovingSizeMax;
}

Task<void> Follower::follow_as_file(InodeNumber folder, InodeNumber inode, std::string name) {
  Result<void> moved = co_await until_safe();
  const Time begun = leading_.loop.now();
  const std::optional<InodeNumber> model = model_for(folder, inode);
  if (moved.ok() && model) moved = co_await give_setting(folder, inode, *model);
  record_attempt(folder, inode, std::move(name), moved, leading_.loop.now() - begun);
  MENDFS_ASSERT(moving_.contains(inode) && folders_[folder].moving_count > 0);
  moving_size_ -= moving_.extract(inode).mapped();
  --folders_[folder].moving_count;
  MENDFS_ASSERT(!moving_.empty() || moving_size_ == 0);
  moved_.notify_all();
}

void Follower::record_attempt(InodeNumber folder, InodeNumber inode, std::string name, const Result<void>& moved,
                              Duration taken) {
  std::map<InodeNumber, Waiting>& files = folders_[folder].files;
  // The copy may be gone, too: then the file is still there.
  if (moved.ok() || leading_.names.attributes(inode).code() == ErrorCode::StaleHandle) {
    files.erase(inode);
    // The file may have been moved again while it was copied.
    if (model_for(kMovedFiles, inode)) raise_copies(inode);
    return;
  }
  Waiting& file = files[inode];
  file.name = std::move(name);
  file.reason = moved.error().message;
  file.pause = std::max(std::clamp(2 * file.pause, kFirstPause, kLastPause), kPausePerAttempt * taken);
  file.next = leading_.loop.now() + file.pause;
}

Task<void> Follower::until_files_are_tried(InodeNumber folder) {
  while (folders_[folder].moving_count > 0) (void)co_await moved_.next();
}

/// Moves no bytes if only the InheritedSettings differ.
Task<Result<void>> Follower::give_setting(InodeNumber folder, InodeNumber inode, InodeNumber model) {
  MENDFS_CO_TRY(const protocol::Attributes file, leading_.names.attributes(inode));
  MENDFS_CO_TRY(const StorageSetting wanted, redundancy_.of(model));
  MENDFS_CO_TRY(StorageSetting present, redundancy_.of(inode));
  if (std::exchange(present.inherited, wanted.inherited) != wanted.inherited) {
    Command::Body body = SetInherited{.file = inode, .inherited = wanted.inherited};
    MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  }
  if (present != wanted) MENDFS_CO_TRY_VOID(co_await move(model, inode));
  // The step may go on for hours. It says at its end what still waits.
  job_.set_waiting({});
  if (file.link_count > 1 && folder != kMovedFiles) folders_[folder].linked.insert(inode);
  co_return Result<void>();
}

Task<Result<void>> Follower::move(InodeNumber folder, InodeNumber inode) {
  // Nothing: a copy of this size has no room.
  const auto choose_ring = [this, folder, inode](std::uint64_t size) -> Result<std::optional<RingNumber>> {
    MENDFS_TRY(std::optional<Space> space, space_.measure());
    // Users can still write where the trash lies. Otherwise the move of one small file would purge 5 % of all disks.
    if (space && !gate_.is_closed()) {
      MENDFS_TRY(space, without_trash(leading_.names, *space));
    }
    const std::uint64_t needed = size + moving_size_ - moving_.at(inode);
    if (space && space->free < needed + (space->free + space->used) / kSpaceKeptFree)
      return std::optional<RingNumber>();
    MENDFS_TRY(const SharedRing ring, leading_.map.state());
    MENDFS_TRY(const protocol::Attributes directory, leading_.names.attributes(folder));
    MENDFS_TRY(const Redundancy setting, leading_.names.setting_of(directory.layout));
    MENDFS_TRY(const std::vector<PoolRecord> pools, leading_.names.pools());
    const auto pool = std::ranges::find(pools, setting, &PoolRecord::setting);
    if (!space || pool == pools.end()) return std::optional<RingNumber>(directory.layout.ring);
    return ring_with_room(*pool, *ring->lists, DiskUse(*ring, *leading_.map.watch()), inode, size);
  };
  MENDFS_CO_TRY(const protocol::Attributes file, leading_.names.attributes(inode));
  MENDFS_CO_TRY(std::optional<RingNumber> chosen, choose_ring(file.size));
  if (!chosen) {
    MENDFS_CO_TRY(const std::uint64_t used, co_await mover_.used_size(file));
    MENDFS_CO_TRY(chosen, choose_ring(used));
    MENDFS_CO_TRY(const StorageSetting setting, redundancy_.of(folder));
    if (!chosen && !gate_.is_closed())
      MENDFS_CO_TRY_VOID(request_room_to_migrate(leading_, space_, inode, setting, used, kSpaceKeptFree));
  }
  if (!chosen) co_return Error{ErrorCode::NoSpace, "the dataservers have no space for one more copy of it"};
  space_.withdraw_requests(inode);
  MENDFS_CO_TRY(const StorageSetting wanted, redundancy_.of(folder));
  MENDFS_CO_TRY_VOID(co_await held_.freeze(inode));
  MENDFS_CO_TRY_VOID(co_await leave_bytes_to_snapshots(inode, wanted.copy_count));
  co_return co_await mover_.move(inode, *chosen, wanted.stripe_blocks);
}

/// Snapshots normally share the migration of a file that has not changed since they were taken. They keep the old bytes
/// instead if the migration is to fewer copies.
///
/// Dataservers record a move under the file's top. A checkpoint may not know an empty one that is newer than a
/// snapshot, and then its snapshots could not follow the bytes.
Task<Result<void>> Follower::leave_bytes_to_snapshots(InodeNumber inode, std::uint32_t copy_count) {
  MENDFS_CO_TRY(const InodeRecord file, leading_.names.record(inode));
  MENDFS_CO_TRY(const bool is_shared, leading_.names.shares_bytes(inode));
  if (!is_shared) co_return Result<void>();
  MENDFS_CO_TRY(const StorageSetting present, redundancy_.of(inode));
  if (copy_count >= present.copy_count) {
    if (!file.layering.is_frozen) co_return Result<void>();
    MENDFS_CO_TRY(const auto oldest, leading_.names.snapshots(0, 1));
    if (oldest.empty() || oldest.begin()->first > file.attributes.data()) co_return Result<void>();
    rare_branch<"migration: an empty top is newer than a snapshot">();
  }
  Command::Body body = ThawFile{inode};
  co_return co_await leading_.commit(std::move(body));
}

/// Whoever opens a file for writing that was just moved waits until every dataserver has heard of it. And nobody may
/// be writing that the metadata does not know.
Task<Result<void>> Follower::until_safe() {
  for (bool has_waited = false;; has_waited = true) {
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    Result<void> safe = check_holders_answer(leading_.map);
    if (safe.ok()) safe = check_lapsed_fenced(sessions_);
    if (safe.ok() && has_waited) job_.set_waiting({});
    if (safe.code() != ErrorCode::Unavailable) co_return safe;
    job_.set_waiting(safe.error().message);
    auto changed = leading_.map.changed().next();
    (void)co_await changed.until(leading_.loop.now() + timing::kHeartbeatEvery);
  }
}

Task<Result<Follower::Left>> Follower::left_in(InodeNumber folder) {
  Left left;
  const Result<std::string> top = leading_.names.path_of(folder);
  if (!top.ok()) co_return left;  // a file
  std::set<InodeNumber> unfinished;
  for (InodeNumber after = 0;;) {
    MENDFS_CO_TRY(const Folders folders, leading_.names.following(after, page_size(kFoldersAtOnce)));
    if (folders.empty()) break;
    for (const auto& [inode, record] : folders) {
      const Result<std::string> path = leading_.names.path_of(inode);
      if (!path.ok() || !(*path + "/").starts_with(*top + "/")) continue;
      unfinished.insert(inode);
      const auto known = folders_.find(inode);
      if (known == folders_.end()) continue;
      if (known->second.awaits_administrator && known->second.since == record.since)
        left.files.push_back({path->empty() ? "/" : *path, kAwaitsAdministrator});
      for (const auto& [number, file] : known->second.files)
        left.files.push_back({*path + "/" + file.name, file.reason});
    }
    after = folders.rbegin()->first;
    co_await turn_for_long(leading_.loop);
  }
  const std::map<InodeNumber, Waiting> moved = folders_[kMovedFiles].files;
  for (const auto& [inode, file] : moved) {
    co_await turn_for_long(leading_.loop);
    const Result<InodeRecord> record = leading_.names.record(inode);
    if (!record.ok() || record->parent == 0 || is_waiting(record->parent, inode)) continue;
    const Result<std::string> path = leading_.names.path_of(record->parent);
    if (!path.ok() || !(*path + "/").starts_with(*top + "/")) continue;
    unfinished.insert(record->parent);
    if (!file.reason.empty()) left.files.push_back({*path + "/" + record->name, file.reason});
  }
  left.folder_count = unfinished.size();
  co_return left;
}

}  // namespace mendfs::metaserver
