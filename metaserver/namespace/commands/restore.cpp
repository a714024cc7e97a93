// Names that come back from the trash.
#include "metaserver/namespace/commands/restore.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/name_size.h"
#include "metaserver/namespace/commands/layers.h"
#include "metaserver/namespace/commands/links.h"
#include "metaserver/namespace/commands/saved_bytes.h"
#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/parents.h"
#include "metaserver/namespace/tables/ring_use.h"
#include "metaserver/namespace/tables/rings.h"
#include "metaserver/namespace/tables/saved.h"
#include "metaserver/namespace/tables/trash.h"
#include "metaserver/namespace/tables/xattrs.h"

namespace mendfs::metaserver {
namespace {

Result<InodeRecord> load_target(State& state, InodeNumber directory) {
  Result<InodeRecord> record = load_directory(state, directory);
  if (record.code() == ErrorCode::StaleHandle || (record.ok() && record->is_orphan()))
    return Error{ErrorCode::NotFound, "a folder was deleted while files were restored into it"};
  return record;
}

/// Returns the first free one of `name`, "name.restored", "name.restored-2" and so on.
Result<std::string> free_name(const Dentries& dentries, const std::string& name) {
  std::string tried = name;
  for (int count = 1; count <= kNamesBesideMax; ++count) {
    MENDFS_TRY(const std::optional<InodeNumber> taken, dentries.find(tried));
    if (!taken) return tried;
    const std::string ending = count == 1 ? ".restored" : ".restored-" + std::to_string(count);
    tried = name.substr(0, kNameSizeMax - ending.size()) + ending;
  }
  return Error{ErrorCode::Exists, "a name is taken, and so are a thousand beside it"};
}

/// Stores the record and its parent. Requires: the name is free.
Result<void> give_name(Context& context, InodeRecord& record, InodeRecord& parent, const std::string& name) {
  std::uint32_t& links = record.is_directory() ? parent.attributes.link_count : record.attributes.link_count;
  if (links >= protocol::kLinkCountMax) return Error{ErrorCode::TooManyLinks, "an inode has at most 65000 links"};
  ++links;
  MENDFS_TRY_VOID(add_name(context.state, record, parent.inode(), name));
  touch(context, record);
  store_inode(context.state, record);
  ++parent.entry_count;
  touch_content(context, parent);
  store_inode(context.state, parent);
  MENDFS_TRY(Dentries dentries, Dentries::open(context.state, parent.inode()));
  dentries.set(name, record.inode());
  if (!record.is_file() || old_logs::queues_nothing_for_restored_file(context.level)) return {};
  // Its layers were not merged while it had no name.
  MENDFS_TRY_VOID(ask_for_tidying(context, record));
  // The folder's redundancy may have changed while the file was in the trash.
  MENDFS_TRY(const bool is_alike, are_set_alike(context.state, record.attributes, parent.attributes));
  return is_alike ? Result<void>() : begin_following(context, parent.inode(), std::nullopt);
}

/// Makes an empty directory with the same attributes, which has no name yet.
Result<InodeRecord> copy_directory(State& state, const InodeRecord& old, const protocol::Attributes& set_like) {
  InodeRecord copy = old;
  copy.trash_count = 0;
  copy.attributes.link_count = 2;
  MENDFS_TRY(Counters counters, load_counters(state));
  MENDFS_TRY(copy.attributes.inode, next_inode_number(counters));
  ++counters.inode_count;
  store_counters(state, counters);
  MENDFS_TRY(copy.attributes.layout, layout_for_new(state, set_like.layout));
  copy.attributes.inherited = set_like.inherited;
  MENDFS_TRY_VOID(enter_ring(state, copy));

  std::vector<std::pair<std::string, std::string>> xattrs;
  const std::string prefix = keys::xattrs(old.inode());
  const auto collect = [&](std::string_view key, std::string_view value) {
    xattrs.emplace_back(key.substr(keys::kXattrNameOffset), value);
    return true;
  };
  if (old.xattr_count > 0) MENDFS_TRY_VOID(state.scan(prefix, keys::after_prefix(prefix), collect));
  for (auto& [name, value] : xattrs) state.put(keys::xattr(copy.inode(), name), std::move(value));

  return copy;
}

/// Gives the directory the settings of the deleted one, and the way to the snapshots that have that one.
Result<void> bring_settings(State& state, InodeNumber directory, InodeNumber deleted) {
  MENDFS_TRY(const FolderRecord settings, load_folder(state, deleted));
  MENDFS_TRY(FolderRecord folder, load_folder(state, directory));
  take_settings(folder, settings);
  std::vector<InodeNumber> formers = settings.former;
  formers.push_back(deleted);
  for (const InodeNumber former : formers) {
    MENDFS_TRY(const std::optional<SavedRecord> saved, find_saved(state, keys::inode(former), 0));
    if (saved && !std::ranges::contains(folder.former, former)) folder.former.push_back(former);
  }
  store_folder(state, directory, folder);
  return {};
}

Result<bool> can_merge_into(State& state, InodeNumber inode, const InodeRecord& deleted) {
  const std::string name(protocol::kAccessAclName);
  MENDFS_TRY(const InodeRecord there, load_named_inode(state, inode));
  MENDFS_TRY(const std::optional<std::string> acl_there, find_xattr(state, there, name));
  MENDFS_TRY(const std::optional<std::string> acl_deleted, find_xattr(state, deleted, name));
  return can_merge(there.attributes, acl_there.value_or(""), deleted.attributes, acl_deleted.value_or(""));
}

Result<RestoreReply::Item> restore_entry(Context& context, TrashRecord entry, InodeNumber into,
                                         protocol::Amount& restored) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord parent, load_target(state, into));
  MENDFS_TRY(const Dentries dentries, Dentries::open(state, into));
  InodeRecord record;
  if (entry.is_directory) {
    const bool was_restored = std::exchange(entry.is_restored, true);
    state.put_record(keys::trash(entry.id), entry);
    MENDFS_TRY(const InodeRecord old, load_named_inode(state, entry.inode));
    MENDFS_TRY(const std::optional<InodeNumber> taken, dentries.find(entry.name));
    if (taken) {
      MENDFS_TRY(const bool merges, can_merge_into(state, *taken, old));
      // Settings come back only once: an administrator may have ended one since.
      if (merges && !was_restored) MENDFS_TRY_VOID(bring_settings(state, *taken, entry.inode));
      if (merges) return RestoreReply::Item{*taken, ""};
    }
    MENDFS_TRY(record, copy_directory(state, old, (entry.is_set_as_parent ? parent : old).attributes));
    MENDFS_TRY_VOID(bring_settings(state, record.inode(), entry.inode));
  } else {
    MENDFS_TRY(record, take_from_trash(state, entry));
  }
  ++(entry.is_directory ? restored.directories : restored.files);
  if (record.is_file() && record.is_orphan()) restored.bytes += record.attributes.size;
  MENDFS_TRY(const std::string name, free_name(dentries, entry.name));
  if (entry.is_directory) {
    record.parent = into;
    record.name = name;
  }
  MENDFS_TRY_VOID(give_name(context, record, parent, name));
  return RestoreReply::Item{record.inode(), name == entry.name ? "" : name};
}

/// The copy gets no quota or trash of its own, and the redundancy of its new parent.
Result<RestoreReply::Item> copy_live_directory(Context& context, const RestoreTrash::Item& item,
                                               protocol::Amount& restored) {
  State& state = context.state;
  MENDFS_TRY(InodeRecord parent, load_target(state, item.into));
  MENDFS_TRY(const InodeRecord old, load_target(state, item.live));
  MENDFS_TRY(const Dentries dentries, Dentries::open(state, item.into));
  MENDFS_TRY(const std::optional<InodeNumber> taken, dentries.find(item.name));
  if (taken) {
    MENDFS_TRY(const bool merges, can_merge_into(state, *taken, old));
    if (merges) return RestoreReply::Item{*taken, ""};
  }
  MENDFS_TRY(InodeRecord copy, copy_directory(state, old, parent.attributes));
  copy.entry_count = 0;
  copy.parent = item.into;
  MENDFS_TRY(const std::string name, free_name(dentries, item.name));
  copy.name = name;
  MENDFS_TRY_VOID(give_name(context, copy, parent, name));
  ++restored.directories;
  return RestoreReply::Item{copy.inode(), name == item.name ? "" : name};
}

}  // namespace

bool can_merge(const protocol::Attributes& there, std::string_view acl_there, const protocol::Attributes& deleted,
               std::string_view acl_deleted) {
  if (!S_ISDIR(there.mode) || there.uid != deleted.uid) return false;
  const std::uint32_t given = there.mode & 077;
  if (given == 0) return true;
  if (acl_there != acl_deleted) return false;
  // If the group differs, it may have only the rights that everybody had.
  const std::uint32_t of_all = acl_deleted.empty() ? deleted.mode & deleted.mode >> 3 & 07 : 0;
  return (given & ~(there.gid == deleted.gid ? deleted.mode : of_all << 3 | of_all)) == 0;
}

void take_settings(FolderRecord& there, const FolderRecord& deleted) {
  if (there.quota_bytes == 0) there.quota_bytes = deleted.quota_bytes;
  if (there.quota_files == 0) there.quota_files = deleted.quota_files;
  if (!there.trash) there.trash = deleted.trash;
}

Body apply_body(Context& context, const RestoreTrash& command) {
  RestoreReply reply;
  for (const RestoreTrash::Item& item : command.items) {
    if (item.live != 0) {
      MENDFS_TRY(reply.items.emplace_back(), copy_live_directory(context, item, reply.amount));
      continue;
    }
    MENDFS_TRY(std::optional<TrashRecord> entry, find_trash(context.state, item.id));
    RestoreReply::Item& told = reply.items.emplace_back();
    if (!entry) continue;
    MENDFS_TRY(told, restore_entry(context, std::move(*entry), item.into, reply.amount));
  }
  return pack(reply);
}

Body apply_body(Context& context, const RestoreVersion& command) {
  State& state = context.state;
  std::optional<TrashRecord> entry;
  InodeRecord record;
  if (command.from != 0) {
    MENDFS_TRY(record, copy_from_snapshot(context, command.from));
  } else {
    MENDFS_TRY(entry, find_trash(state, command.id));
    if (!entry || entry->is_directory) return Error{ErrorCode::NotFound, "this version has just left the trash"};
  }
  const bool keeps_name = command.name.empty() || old_logs::ignores_name_for_version(context.level);
  const std::string& name = entry && keeps_name ? entry->name : command.name;
  MENDFS_TRY(InodeRecord parent, load_target(state, command.into));
  MENDFS_TRY(const Dentries dentries, Dentries::open(state, command.into));
  MENDFS_TRY(const std::optional<InodeNumber> taken, dentries.find(name));
  if (entry && taken == entry->inode)
    return Error{ErrorCode::Exists, "this version is the file itself, by a hard link"};
  if (taken) {
    MENDFS_TRY(InodeRecord replaced, load_named_inode(state, *taken));
    if (replaced.is_directory()) return Error{ErrorCode::IsDirectory, "a folder has this name now"};
    MENDFS_TRY_VOID(drop_name(context, replaced, command.into, name));
    store_inode(state, replaced);
    --parent.entry_count;
  }
  if (entry) {
    MENDFS_TRY(record, take_from_trash(state, *entry));
  }
  MENDFS_TRY_VOID(give_name(context, record, parent, name));
  if (!taken) return done();
  TrashRecord newest;
  newest.inode = *taken;
  newest.parent = command.into;
  newest.name = name;
  newest.reason = protocol::TrashReason::Replaced;
  newest.by = command.by;
  newest.client = command.client;
  MENDFS_TRY(const Duration retention, retention_in(state, command.into));
  MENDFS_TRY_VOID(put_in_trash(context, std::move(newest), retention.count() > 0 ? retention : kReplacedKeptFor));
  return done();
}

}  // namespace mendfs::metaserver
