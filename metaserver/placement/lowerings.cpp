#include "metaserver/placement/lowerings.h"

#include <sys/stat.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace mendfs::metaserver {
namespace {

/// Files lose protection only where an administrator has asked for that, by lowering the folder's settings or by
/// repeating them. Any user can cause the other migrations, with a move or a restore from the trash.
bool asks_to_weaken(const StorageSetting& old, const StorageSetting& now) { return old == now || is_weaker(now, old); }

}  // namespace

bool is_weaker(const Redundancy& one, const Redundancy& other) {
  return std::pair(one.copy_count, one.write_min) < std::pair(other.copy_count, other.write_min);
}

Result<StorageSetting> storage_setting_of(Namespace& names, InodeNumber inode) {
  MENDFS_TRY(const protocol::Attributes attributes, names.attributes(inode));
  if (!S_ISREG(attributes.mode) && !S_ISDIR(attributes.mode))
    return Error{ErrorCode::InvalidArgument, "only files and folders have copies"};
  MENDFS_TRY(const Redundancy redundancy, names.setting_of(attributes.layout));
  return StorageSetting{redundancy, attributes.layout.stripe_blocks, attributes.inherited};
}

std::optional<FollowingRecord> Lowerings::record_of(InodeNumber folder) {
  Result<std::optional<FollowingRecord>> record = leading_.names.following_of(folder);
  return record.ok() ? std::move(*record) : std::nullopt;
}

/// Returns what a new leader would conclude from the metadata.
Lowerings::Extent Lowerings::logged_extent(InodeNumber folder) {
  const std::optional<FollowingRecord> record = record_of(folder);
  if (!record) return Extent::Nothing;
  const Result<StorageSetting> now = storage_setting_of(leading_.names, folder);
  const auto is_lowering = [&](const StorageSetting& old) { return asks_to_weaken(old, *now); };
  if (!now.ok() || std::ranges::none_of(record->before, is_lowering)) return Extent::Nothing;
  const auto is_stronger = [&](const StorageSetting& old) { return is_weaker(*now, old); };
  return std::ranges::all_of(record->before, is_stronger) ? Extent::Files : Extent::Unknown;
}

Lowerings::Extent Lowerings::extent(InodeNumber folder) {
  const auto known = known_.find(folder);
  if (known != known_.end()) return known->second.extent;
  const Extent logged = logged_extent(folder);
  if (logged != Extent::Files || folder == kRootInode) return logged;
  // The previous leader may have stopped between the two commands of inherit().
  const Result<InodeRecord> record = leading_.names.record(folder);
  const bool is_in_doubt =
      record.ok() && !known_.contains(record->parent) && logged_extent(record->parent) == Extent::Unknown;
  return is_in_doubt ? Extent::Unknown : logged;
}

bool Lowerings::is_exempt(InodeNumber folder, InodeNumber inode) const {
  const auto known = known_.find(folder);
  const auto arrival = arrived_at_.find(inode);
  return arrival != arrived_at_.end() && (known == known_.end() || arrival->second > known->second.begun);
}

/// Requires: `changing_` is held.
Task<Result<Outcome>> Lowerings::log_setting(InodeNumber folder, StorageSetting setting) {
  // After this command the metadata may no longer prove that nothing has arrived.
  if (extent(folder) == Extent::Files) known_.try_emplace(folder);
  Command::Body body = SetRedundancy{.directory = folder,
                                     .block_size = setting.block_size,
                                     .copy_count = setting.copy_count,
                                     .write_min = setting.write_min,
                                     .servers = {},
                                     .stripe_blocks = setting.stripe_blocks,
                                     .inherited = setting.inherited};
  co_return co_await leading_.submitter.submit(std::move(body));
}

/// Requires: `changing_` is held.
Task<Result<Outcome>> Lowerings::log_lowering(InodeNumber folder, StorageSetting setting, Known lowering) {
  // This comes first, because the migration can begin as soon as the command is applied.
  known_[folder] = lowering;
  Result<Outcome> outcome = co_await log_setting(folder, setting);
  if (!refusal_of(outcome).ok()) known_.erase(folder);
  co_return outcome;
}

/// Tells later leaders that something has arrived below the folder. Requires: `changing_` is held.
Task<Result<void>> Lowerings::log_arrival(InodeNumber folder) {
  if (logged_extent(folder) != Extent::Files) co_return Result<void>();
  MENDFS_CO_TRY(const StorageSetting present, storage_setting_of(leading_.names, folder));
  const Result<Outcome> outcome = co_await log_setting(folder, present);
  co_return refusal_of(outcome);
}

Task<Result<void>> Lowerings::log_doubt(InodeNumber folder) {
  const auto is_doubt_unlogged = [this, folder] {
    return logged_extent(folder) == Extent::Files && extent(folder) == Extent::Unknown;
  };
  if (!is_doubt_unlogged()) co_return Result<void>();
  const Mutex::Lock lock = co_await changing_.lock();
  if (!is_doubt_unlogged()) co_return Result<void>();
  co_return co_await log_arrival(folder);
}

Task<Result<Outcome>> Lowerings::set(InodeNumber folder, StorageSetting setting) {
  const Mutex::Lock lock = co_await changing_.lock();
  MENDFS_CO_TRY(const StorageSetting present, storage_setting_of(leading_.names, folder));
  if (!asks_to_weaken(present, setting)) co_return co_await log_setting(folder, setting);
  const Known lowering{.extent = present == setting ? Extent::Tree : Extent::Files, .begun = ++clock_};
  co_return co_await log_lowering(folder, setting, lowering);
}

Task<Result<Outcome>> Lowerings::inherit(InodeNumber folder, StorageSetting setting, Inheritance from) {
  const Mutex::Lock lock = co_await changing_.lock();
  MENDFS_CO_TRY(const InodeRecord record, leading_.names.record(folder));
  MENDFS_CO_TRY(const StorageSetting present, storage_setting_of(leading_.names, folder));
  if (record.parent != from.parent || present != from.seen) co_return Outcome{};
  if (!asks_to_weaken(present, setting)) co_return co_await log_setting(folder, setting);
  const Extent reach = extent(from.parent);
  const bool is_asked_for = reach == Extent::Tree || (reach == Extent::Files && present != setting);
  if (!is_asked_for || is_exempt(from.parent, folder)) co_return Outcome{};
  Known lowering = known_[from.parent];
  // An administrator may have set the subfolder itself later.
  if (known_.contains(folder)) lowering.begun = std::max(lowering.begun, known_.at(folder).begun);
  MENDFS_CO_TRY(Outcome outcome, co_await log_lowering(folder, setting, lowering));
  if (known_[from.parent].has_arrivals) MENDFS_CO_TRY_VOID(co_await log_arrival(folder));
  co_return outcome;
}

Task<Result<void>> Lowerings::raise(InodeNumber folder, StorageSetting setting) {
  const Mutex::Lock lock = co_await changing_.lock();
  MENDFS_CO_TRY(const StorageSetting present, storage_setting_of(leading_.names, folder));
  if (setting.copy_count <= present.copy_count) co_return Result<void>();
  const Result<Outcome> outcome = co_await log_setting(folder, setting);
  co_return refusal_of(outcome);
}

bool Lowerings::would_weaken(InodeNumber folder, InodeNumber inode) {
  const Extent reach = extent(folder);
  if (reach == Extent::Nothing || reach == Extent::Unknown) return false;
  const Result<InodeRecord> record = leading_.names.record(inode);
  const Result<StorageSetting> own = storage_setting_of(leading_.names, inode);
  const Result<StorageSetting> around = storage_setting_of(leading_.names, folder);
  if (!record.ok() || !own.ok() || !around.ok()) return false;
  // A folder with the same settings may contain files that have more copies.
  return is_weaker(*around, *own) || (record->is_directory() && reach == Extent::Tree);
}

/// Returns the folder and its ancestors, the root last.
std::vector<InodeNumber> Lowerings::folders_from(InodeNumber folder) {
  std::vector<InodeNumber> folders{folder};
  while (folders.back() != kRootInode) {
    const Result<InodeRecord> record = leading_.names.record(folders.back());
    if (!record.ok()) break;
    folders.push_back(record->parent);
  }
  return folders;
}

Task<Result<void>> Lowerings::protect(InodeNumber folder, InodeNumber inode) {
  // Arrivals in a folder that is in doubt are not noted below, so the doubt must last.
  const std::vector<InodeNumber> ancestors = folders_from(folder);
  for (const InodeNumber above : ancestors) MENDFS_CO_TRY_VOID(co_await log_doubt(above));
  const Result<InodeRecord> moved = leading_.names.record(inode);
  const bool is_folder = moved.ok() && moved->is_directory();
  // A lowering goes down one level at a time, and may reach this folder only after hours.
  std::vector<InodeNumber> lowered;
  for (const InodeNumber above : folders_from(folder)) {
    // A moved folder gets the copies of its new parent, and would then be lowered with that parent.
    if (would_weaken(above, inode) || (is_folder && would_weaken(above, folder))) lowered.push_back(above);
  }
  if (lowered.empty()) co_return Result<void>();
  arrived_at_[inode] = ++clock_;
  for (const InodeNumber above : lowered) known_[above].has_arrivals = true;
  for (const InodeNumber above : lowered) {
    if (logged_extent(above) != Extent::Files) continue;
    const Mutex::Lock lock = co_await changing_.lock();
    // An administrator may have lowered the folder further during the wait, which ends all exemptions.
    arrived_at_[inode] = ++clock_;
    MENDFS_CO_TRY_VOID(co_await log_arrival(above));
  }
  co_return Result<void>();
}

Task<Result<void>> Lowerings::end(InodeNumber folder, std::uint64_t since) {
  Command::Body body = EndFollowing{.folder = folder, .since = since};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  // A command that is under way may begin the folder's migration again, and then needs the exemptions.
  const Mutex::Lock lock = co_await changing_.lock();
  if (!record_of(folder)) known_.erase(folder);
  if (known_.empty()) arrived_at_.clear();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
