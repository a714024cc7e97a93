// The life of a snapshot: taken, shown, hidden, released, freed (records/snapshot_records.h).
#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "metaserver/namespace/commands/frozen_copies.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/saved_bytes.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/covers.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/parents.h"
#include "metaserver/namespace/tables/pools.h"
#include "metaserver/namespace/tables/saved.h"
#include "metaserver/namespace/tables/snapshot_numbers.h"

namespace mendfs::metaserver {
namespace {

/// A restored checkpoint does not know the slots that were used since. A mount may still have numbers with them.
constexpr std::uint64_t kSlotsForEpoch = 1021;
static_assert(kSnapshotCountMax < SnapshotNumbers::kSlotCount);

Result<InodeRecord> load_snapshot_folder(State& state, InodeNumber inode) {
  MENDFS_TRY(InodeRecord folder, load_inode(state, inode));
  if (!folder.is_directory()) return Error{ErrorCode::NotDirectory, "only folders have snapshots"};
  if (folder.is_orphan()) return Error{ErrorCode::NotFound, "the directory was removed"};
  return folder;
}

/// A schedule takes its next snapshot before it deletes its oldest, so it needs one place more than it keeps.
bool has_room(std::size_t unscheduled_count, const protocol::Schedule& schedule) {
  return schedule.count() == 0 || unscheduled_count + schedule.count() < kSnapshotsPerFolderMax;
}

std::size_t count_unscheduled(const std::vector<SnapshotRecord>& snapshots) {
  return static_cast<std::size_t>(std::ranges::count(snapshots, false, &SnapshotRecord::is_scheduled));
}

Error no_room_beside(const protocol::Schedule& schedule) {
  return {
      ErrorCode::TooManyLinks,
      fmt::format("a folder has at most {} snapshots, and its schedule needs {} of them: delete some, or keep fewer",
                  kSnapshotsPerFolderMax, schedule.count() + 1)};
}

Result<void> check_new_snapshot(State& state, const TakeSnapshot& command, const SnapshotTotals& totals) {
  if (!check_name(command.name).ok() || is_dot_or_dot_dot(command.name))
    return Error{ErrorCode::InvalidArgument, "a snapshot is named like a folder: 1 to 255 bytes, and no '/'"};
  MENDFS_TRY(const CountedNames counted, load_counted_names(state));
  if (!counted.is_done) return Error{ErrorCode::Busy, "the files are still being counted: try again in a minute"};
  MENDFS_TRY(const std::vector<SnapshotRecord> own, own_snapshots(state, command.folder));
  if (std::ranges::contains(own, command.name, &SnapshotRecord::name))
    return Error{ErrorCode::Exists, fmt::format("it has a snapshot {} already", as_one_line(command.name))};
  if (own.size() >= kSnapshotsPerFolderMax)
    return Error{ErrorCode::TooManyLinks, fmt::format("a folder has at most {} snapshots: delete some", own.size())};
  MENDFS_TRY(const auto schedule, state.get_record<protocol::Schedule>(keys::schedule(command.folder)));
  if (schedule && !command.is_scheduled && !has_room(count_unscheduled(own) + 1, *schedule))
    return no_room_beside(*schedule);
  if (totals.count >= kSnapshotCountMax)
    return Error{ErrorCode::TooManyLinks,
                 fmt::format("a filesystem has at most {} snapshots: delete some", kSnapshotCountMax)};
  return {};
}

/// The writers of open files go on in new layers. Returns the frozen copies that have to be settled.
Result<std::vector<InodeNumber>> freeze_open_files(Context& context) {
  State& state = context.state;
  MENDFS_TRY(std::set<InodeNumber> open, state.marked_files());
  MENDFS_TRY(const std::vector<InodeNumber> left, context.queues.list(state, keys::kRecoveryTag, 0, SIZE_MAX));
  open.insert(left.begin(), left.end());
  std::vector<InodeNumber> copies;
  for (const InodeNumber inode : open) {
    MENDFS_TRY(InodeRecord file, load_named_inode(state, inode));
    MENDFS_TRY(const InodeNumber copy, save_bytes(context, file));
    if (copy == 0) continue;
    store_inode(state, file);
    copies.push_back(copy);
  }
  return copies;
}

void count_change(Context& context, SnapshotTotals totals) {
  ++totals.changes;
  totals.changed_at = context.time;
  context.state.put_record(keys::snapshot_totals(), totals);
}

Result<void> show_snapshot(Context& context, SnapshotRecord& snapshot, const SnapshotTotals& totals) {
  for (snapshot.slot = totals.changes + context.epoch * kSlotsForEpoch;; ++snapshot.slot) {
    snapshot.slot %= SnapshotNumbers::kSlotCount;
    MENDFS_TRY(const std::optional<std::string> taken, context.state.get(keys::snapshot_in(snapshot.slot)));
    if (!taken) break;
  }
  context.state.put_record(keys::snapshot_in(snapshot.slot), snapshot.id);
  context.queues.remove(context.state, keys::kSnapshotWorkTag, snapshot.id);
  snapshot.unsettled.clear();
  snapshot.state = SnapshotState::Shown;
  count_change(context, totals);
  return {};
}

Result<void> hide_snapshot(Context& context, SnapshotRecord& snapshot, const SnapshotTotals& totals) {
  if (snapshot.state == SnapshotState::Shown) context.state.remove(keys::snapshot_in(snapshot.slot));
  MENDFS_TRY(InodeRecord note, load_named_inode(context.state, snapshot.id));
  begin_deletion(context, note);
  context.queues.add(context.state, keys::kSnapshotWorkTag, snapshot.id);
  snapshot.state = SnapshotState::Hidden;
  count_change(context, totals);
  return {};
}

Result<void> release_snapshot(State& state, SnapshotRecord& snapshot) {
  MENDFS_TRY(FolderSnapshots folder, load_folder_snapshots(state, snapshot.folder));
  std::erase(folder.ids, snapshot.id);
  MENDFS_TRY(const std::optional<std::string> directory, state.get(keys::inode(snapshot.folder)));
  if (!directory && folder.ids.empty())
    state.remove(keys::folder_snapshots(snapshot.folder));
  else
    state.put_record(keys::folder_snapshots(snapshot.folder), folder);
  snapshot.state = SnapshotState::Released;
  return {};
}

/// Hands a saved record to another snapshot that needs it, or frees it.
Result<void> pass_on_saved(Context& context, const std::string& key) {
  State& state = context.state;
  MENDFS_TRY(const std::optional<SavedRecord> saved, state.get_record<SavedRecord>(key));
  if (!saved) return context.state.damaged("the metadata store lacks a record of a snapshot");
  MENDFS_TRY(const bool is_kept, file_saved(state, key, *saved));
  if (is_kept) return {};
  state.remove(key);
  if (keys::saved_key(key).front() != keys::kBytesTag) return {};
  MENDFS_TRY(const SavedBytes bytes, unpack_saved<SavedBytes>(context.state, saved->value));
  MENDFS_TRY(InodeRecord holder, load_named_inode(state, bytes.holder));
  holder.snapshots.is_held = false;
  store_inode(state, holder);
  give_back_frozen_copy(context, bytes.holder);
  return {};
}

/// Returns true once the snapshot has no saved record left.
Result<bool> free_some_saved(Context& context, SnapshotRecord& snapshot) {
  const std::string prefix = keys::filed(snapshot.id);
  std::vector<std::string> found;
  const auto collect = [&](std::string_view key, std::string_view) {
    found.emplace_back(key.substr(prefix.size()));
    return found.size() < kSavedFreedAtOnce;
  };
  MENDFS_TRY_VOID(context.state.scan(prefix + snapshot.freed_up_to, keys::after_prefix(prefix), collect));
  for (const std::string& key : found) {
    context.state.remove(prefix + key);
    const Result<void> passed = pass_on_saved(context, key);
    // This try does not count any more. It goes on, so that all that is not in memory is loaded together.
    if (context.state.has_missed()) continue;
    if (!passed.ok()) return passed.error();
    snapshot.freed_up_to = key;
  }
  if (context.state.has_missed()) return not_in_memory();
  return found.size() < kSavedFreedAtOnce;
}

}  // namespace

Body apply_body(Context& context, const TakeSnapshot& command) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord directory, load_snapshot_folder(state, command.folder));
  MENDFS_TRY(SnapshotTotals totals, load_snapshot_totals(state));
  MENDFS_TRY_VOID(check_new_snapshot(state, command, totals));

  MENDFS_TRY(directory.attributes.layout, layout_for_file(state, directory.attributes.layout, context.index));
  MENDFS_TRY(const InodeRecord note, make_note(context, directory, false));
  store_inode(state, note);
  MENDFS_TRY_VOID(SnapshotNumbers::list_pages(state));

  SnapshotRecord snapshot;
  MENDFS_ASSERT(note.inode() > totals.newest);  // saved records are found by this order
  snapshot.id = totals.newest = note.inode();
  snapshot.folder = command.folder;
  snapshot.name = command.name;
  snapshot.time = context.time;
  snapshot.is_scheduled = command.is_scheduled;
  snapshot.are_changes_marked = !old_logs::lacks_change_marks(context.level);
  MENDFS_TRY(const FolderRecord sums, load_folder(state, command.folder));
  snapshot.amount = {sums.sums.bytes(), sums.sums.files, sums.sums.directories};
  MENDFS_TRY(FolderSnapshots folder, load_folder_snapshots(state, command.folder));
  folder.ids.push_back(snapshot.id);
  folder.has_had_any = true;
  state.put_record(keys::folder_snapshots(command.folder), folder);
  ++totals.count;
  state.put_record(keys::snapshot_totals(), totals);

  MENDFS_TRY(snapshot.unsettled, freeze_open_files(context));
  if (!snapshot.unsettled.empty()) totals.newest_freeze = snapshot.id;
  state.put_record(keys::snapshot_totals(), totals);
  state.put_record(keys::snapshot(snapshot.id), snapshot);
  context.queues.add(state, keys::kSnapshotWorkTag, snapshot.id);
  return pack(snapshot.id);
}

Body apply_body(Context& context, const AdvanceSnapshot& command) {
  using Step = AdvanceSnapshot::Step;
  State& state = context.state;
  MENDFS_TRY(std::optional<SnapshotRecord> found, state.get_record<SnapshotRecord>(keys::snapshot(command.id)));
  if (!found) return Error{ErrorCode::Stale, "the snapshot is gone"};
  SnapshotRecord& snapshot = *found;
  MENDFS_TRY(SnapshotTotals totals, load_snapshot_totals(state));
  if (command.step == Step::Show && snapshot.state == SnapshotState::Pending) {
    MENDFS_TRY_VOID(show_snapshot(context, snapshot, totals));
  } else if (command.step == Step::Hide && !snapshot.is_deleted()) {
    if (snapshot.hold != command.ended) return Error{ErrorCode::Busy, "the snapshot has just got a hold"};
    MENDFS_TRY_VOID(hide_snapshot(context, snapshot, totals));
  } else if (command.step == Step::Release && snapshot.state == SnapshotState::Hidden) {
    MENDFS_TRY_VOID(release_snapshot(state, snapshot));
  } else if (command.step == Step::Free && snapshot.state == SnapshotState::Released) {
    MENDFS_TRY(const bool is_gone, free_some_saved(context, snapshot));
    if (is_gone) {
      MENDFS_ASSERT(totals.count > 0);
      --totals.count;
      state.put_record(keys::snapshot_totals(), totals);
      state.remove(keys::snapshot(snapshot.id));
      context.queues.remove(state, keys::kSnapshotWorkTag, snapshot.id);
      return done();
    }
  } else {
    return Error{ErrorCode::Stale, "something else has become of the snapshot meanwhile"};
  }
  state.put_record(keys::snapshot(snapshot.id), snapshot);
  return done();
}

Body apply_body(Context& context, const HoldSnapshot& command) {
  MENDFS_TRY(std::optional<SnapshotRecord> found, context.state.get_record<SnapshotRecord>(keys::snapshot(command.id)));
  if (!found || found->state != SnapshotState::Shown)
    return Error{ErrorCode::Stale, "the snapshot is pending or deleted: see mend snapshot list"};
  found->hold = found->hold.longer(command.hold);
  context.state.put_record(keys::snapshot(command.id), *found);
  return done();
}

Body apply_body(Context& context, const SetSchedule& command) {
  if (command.schedule.count() == 0) {
    context.state.remove(keys::schedule(command.folder));
    return done();
  }
  if (command.schedule.count() > protocol::Schedule::kCountMax)
    return Error{ErrorCode::InvalidArgument,
                 fmt::format("a schedule keeps at most {} snapshots in all", protocol::Schedule::kCountMax)};
  MENDFS_TRY_VOID(load_snapshot_folder(context.state, command.folder));
  MENDFS_TRY(const std::vector<SnapshotRecord> own, own_snapshots(context.state, command.folder));
  if (!has_room(count_unscheduled(own), command.schedule)) return no_room_beside(command.schedule);
  context.state.put_record(keys::schedule(command.folder), command.schedule);
  return done();
}

}  // namespace mendfs::metaserver
