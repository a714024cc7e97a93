#include "metaserver/namespace/tables/trash.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/rare.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/session_record.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/parents.h"
#include "metaserver/namespace/tables/rings.h"

namespace mendfs::metaserver {
namespace {

WallTime time_after(WallTime time, Duration duration) {
  return std::min(time, INT64_MAX - duration.count()) + duration.count();
}

Result<std::string> trashed_name_key(State& state, InodeNumber parent, const std::string& name, InodeNumber directory) {
  MENDFS_TRY(const Dentries dentries, Dentries::open(state, parent));
  return keys::trashed_name(parent, dentries.hash(name), directory, name);
}

Result<std::string> trashed_name_key(State& state, const TrashRecord& entry) {
  return trashed_name_key(state, entry.parent, entry.name, entry.is_directory ? entry.inode : 0);
}

Result<TrashedName> load_trashed_name(State& state, const std::string& key) {
  MENDFS_TRY(std::optional<TrashedName> named, state.get_record<TrashedName>(key));
  return std::move(named).value_or(TrashedName());
}

/// Finds the first key from `key` on with the same tag, and returns its number. Requires: there is one.
Result<std::uint64_t> first_number_from(State& state, const std::string& key) {
  std::optional<std::uint64_t> number;
  MENDFS_TRY_VOID(state.scan(key, keys::after_prefix(key.substr(0, 1)), [&](std::string_view found, std::string_view) {
    number = keys::big_endian_at(found, 1);
    return false;
  }));
  if (!number) return state.damaged("the metadata store lacks an entry of the trash");
  return *number;
}

Result<void> leave_totals(State& state, const TrashRecord& entry) {
  MENDFS_TRY(TrashTotals totals, load_trash_totals(state));
  MENDFS_ASSERT(totals.count > 0 && entry.id >= totals.first_id && entry.id <= totals.last_id);
  if (--totals.count > 0 && entry.id == totals.first_id) {
    MENDFS_TRY(totals.first_id, first_number_from(state, keys::trash(entry.id)));
  }
  if (totals.count > 0 && entry.until == totals.first_end) {
    MENDFS_TRY(const std::uint64_t end, first_number_from(state, keys::trash_end(entry.until, 0)));
    totals.first_end = static_cast<WallTime>(end);
  }
  state.put_record(keys::trash_totals(), totals);
  return {};
}

/// Answers the entry, unless it is passed over.
Result<std::optional<TrashRecord>> drop_entry(Context& context, std::uint64_t id, protocol::Amount& dropped) {
  MENDFS_TRY(std::optional<TrashRecord> entry, find_trash(context.state, id));
  if (!entry) return entry;
  if (entry->is_directory) {
    MENDFS_TRY(const FolderRecord folder, load_folder(context.state, entry->inode));
    if (folder.trash_count > 0) return std::optional<TrashRecord>();
  }
  MENDFS_TRY(const InodeRecord record, take_from_trash(context.state, *entry));
  if (!entry->is_restored) ++(entry->is_directory ? dropped.directories : dropped.files);
  if (record.is_file() && record.is_orphan() && record.trash_count == 0) dropped.bytes += record.attributes.size;
  store_or_orphan(context, record);
  return entry;
}

Result<void> record_early_expiry(Context& context, const Shortage& shortage, const protocol::Amount& dropped,
                                 WallTime newest, WallTime last_end) {
  MENDFS_TRY(std::optional<EarlyExpiries> known, context.state.get_record<EarlyExpiries>(keys::early_expiries()));
  EarlyExpiries all = std::move(known).value_or(EarlyExpiries());
  all.incomplete_until = std::max(all.incomplete_until, newest);
  all.missed_until = std::max(all.missed_until, last_end);
  if (all.events.empty() || context.time >= time_after(all.events.back().time, kEarlyExpiryLasts))
    all.events.push_back({context.time, shortage, {}});
  if (all.events.size() > kEarlyExpiriesKept) all.events.erase(all.events.begin());
  protocol::Amount& amount = all.events.back().amount;
  amount.bytes += dropped.bytes;
  amount.files += dropped.files;
  amount.directories += dropped.directories;
  context.state.put_record(keys::early_expiries(), all);
  return {};
}

}  // namespace

Result<Duration> retention_in(State& state, InodeNumber directory) {
  MENDFS_TRY(const std::vector<Ancestor> folders, folders_from(state, directory));
  for (const Ancestor& above : folders)
    if (const std::optional<std::int64_t> trash = above.folder.trash) return Duration(*trash);
  return Duration::zero();
}

Result<std::string> client_of(State& state, const SessionId& session) {
  MENDFS_TRY(std::optional<SessionRecord> record, state.get_record<SessionRecord>(keys::session(session)));
  return record ? std::move(record->client_name) : std::string();
}

Result<std::optional<TrashRecord>> find_trash(State& state, std::uint64_t id) {
  return state.get_record<TrashRecord>(keys::trash(id));
}

Result<TrashedName> trashed_files_named(State& state, InodeNumber parent, const std::string& name) {
  MENDFS_TRY(const std::string key, trashed_name_key(state, parent, name, 0));
  return load_trashed_name(state, key);
}

Result<TrashTotals> load_trash_totals(State& state) {
  MENDFS_TRY(const std::optional<TrashTotals> totals, state.get_record<TrashTotals>(keys::trash_totals()));
  return totals.value_or(TrashTotals());
}

Result<void> put_in_trash(Context& context, TrashRecord entry, Duration keep) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord record, load_named_inode(state, entry.inode));
  ++record.trash_count;
  store_inode(state, record);

  MENDFS_TRY(TrashTotals totals, load_trash_totals(state));
  // The epoch is in the high bits, as for inodes. So no number that a power cut took is used again.
  entry.id = totals.last_id = std::max(totals.last_id + 1, context.epoch << kEpochShift);
  entry.is_directory = record.is_directory();
  entry.time = context.time;
  entry.until = time_after(std::max<WallTime>(context.time, 0), keep);
  entry.client.resize(std::min(entry.client.size(), kTrashClientSizeMax));
  if (entry.is_directory) {
    MENDFS_TRY(FolderRecord own, load_folder(state, entry.inode));
    if (own.trash_count > 0) entry.until = std::max(entry.until, own.trash_until);
    own.trash_id = entry.id;
    store_folder(state, entry.inode, own);
    MENDFS_TRY(const InodeRecord above, load_named_inode(state, entry.parent));
    MENDFS_TRY(entry.is_set_as_parent, are_set_alike(state, record.attributes, above.attributes));
  }
  MENDFS_TRY(FolderRecord parent, load_folder(state, entry.parent));
  parent.trash_until = ++parent.trash_count == 1 ? entry.until : std::max(parent.trash_until, entry.until);
  store_folder(state, entry.parent, parent);
  if (++totals.count == 1) totals.first_id = entry.id;
  totals.first_end = totals.count == 1 ? entry.until : std::min(totals.first_end, entry.until);
  state.put_record(keys::trash_totals(), totals);

  state.put_record(keys::trash(entry.id), entry);
  state.put(keys::trash_end(entry.until, entry.id), {});
  MENDFS_TRY(const std::string key, trashed_name_key(state, entry));
  MENDFS_TRY(TrashedName named, load_trashed_name(state, key));
  named.ids.push_back(entry.id);
  state.put_record(key, named);
  // The oldest stays: it is what there was before a program began to overwrite the file again and again.
  protocol::Amount dropped;
  if (named.ids.size() > kTrashedPerNameMax) {
    rare_branch<"trash: a name has too many versions">();
    MENDFS_TRY_VOID(drop_entry(context, named.ids[1], dropped));
  }
  return {};
}

Result<InodeRecord> take_from_trash(State& state, const TrashRecord& entry) {
  state.remove(keys::trash(entry.id));
  state.remove(keys::trash_end(entry.until, entry.id));
  MENDFS_TRY(const std::string key, trashed_name_key(state, entry));
  MENDFS_TRY(TrashedName named, load_trashed_name(state, key));
  std::erase(named.ids, entry.id);
  if (named.ids.empty())
    state.remove(key);
  else
    state.put_record(key, named);
  MENDFS_TRY_VOID(leave_totals(state, entry));
  MENDFS_TRY(FolderRecord parent, load_folder(state, entry.parent));
  --parent.trash_count;
  store_folder(state, entry.parent, parent);
  MENDFS_TRY(InodeRecord record, load_named_inode(state, entry.inode));
  --record.trash_count;
  return record;
}

void store_or_orphan(Context& context, const InodeRecord& record) {
  store_inode(context.state, record);
  if (record.is_orphan() && record.trash_count == 0)
    context.queues.add(context.state, keys::kOrphanTag, record.inode());
}

Result<void> hold_trash(Context& context) {
  MENDFS_TRY(TrashTotals totals, load_trash_totals(context.state));
  if (totals.count == 0) return {};
  totals.held_until = time_after(context.time, kTrashHeldFor);
  context.state.put_record(keys::trash_totals(), totals);
  return {};
}

Body apply_body(Context& context, const DropTrash& command) {
  protocol::Amount dropped;
  std::optional<WallTime> newest;
  WallTime last_end = 0;
  for (const std::uint64_t id : command.ids) {
    MENDFS_TRY(const std::optional<TrashRecord> entry, drop_entry(context, id, dropped));
    if (entry) newest = std::max(newest.value_or(entry->time), entry->time);
    if (entry) last_end = std::max(last_end, entry->until);
  }
  if (command.shortage && newest)
    MENDFS_TRY_VOID(record_early_expiry(context, *command.shortage, dropped, *newest, last_end));
  return pack(dropped);
}

}  // namespace mendfs::metaserver
