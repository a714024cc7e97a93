#include "metaserver/undo/restore_plan.h"

#include <algorithm>

#include "metaserver/namespace/commands/restore.h"
#include "metaserver/namespace/tables/sums.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

Result<std::string> access_acl_of(Namespace& names, const protocol::Attributes& inode) {
  if ((inode.mode & protocol::kHasAccessAcl) == 0) return std::string();
  return names.xattr(inode.inode, std::string(protocol::kAccessAclName));
}

}  // namespace

InodeNumber RestorePlan::live(InodeNumber parent) const {
  const Target& target = targets_.at(parent);
  return target.is_restored ? 0 : target.folder;
}

Result<bool> RestorePlan::goes_beside(const Step& step, const std::string& name) const {
  const Target& target = targets_.at(step.parent);
  if (target.is_new || merged_.contains(step.directory)) return false;
  const Result<protocol::Attributes> there = subject_.names().lookup(target.folder, name);
  if (there.code() == ErrorCode::NotFound) return false;
  if (!there.ok()) return there.error();
  return !protocol::is_in_snapshot(there->inode);
}

Result<void> RestorePlan::add_need(const Target& target, Need need) {
  MENDFS_TRY(const Subject::Folder* const known, subject_.folder(target.folder));
  Need& sum = needs_[{target.is_new, known->depth, target.folder}];
  sum.bytes += std::min(need.bytes, UINT64_MAX - sum.bytes);
  sum.inodes += need.inodes;
  return {};
}

Result<void> RestorePlan::check_writable(InodeNumber folder) {
  if (!writable_.insert(folder).second) return {};
  MENDFS_TRY(const protocol::Attributes attributes, subject_.names().attributes(folder));
  return subject_.check(attributes, protocol::kMayWrite | protocol::kMaySearch);
}

Result<void> RestorePlan::put_into(const Target& target, Need need) {
  if (!target.is_new) MENDFS_TRY_VOID(check_writable(target.folder));
  return add_need(target, need);
}

/// Returns the folder into which this deleted one is merged: one that has its name now, or gets it by an earlier step.
Result<std::optional<RestorePlan::Target>> RestorePlan::stand_in_for(const Subject::Folder& folder,
                                                                     const Target& parent) {
  Namespace& names = subject_.names();
  Result<protocol::Attributes> there = Error{ErrorCode::NotFound, "a copy begins empty"};
  if (!parent.is_new) there = names.lookup(parent.folder, folder.name);
  const bool is_new = there.code() == ErrorCode::NotFound;
  if (is_new) {
    const auto [planned, is_free] = new_folders_.try_emplace({parent.folder, folder.name}, folder.attributes.inode);
    if (is_free) return std::optional<Target>();
    there = names.attributes(planned->second);
  }
  if (!there.ok()) return there.error();
  MENDFS_TRY(const std::string acl_there, access_acl_of(names, *there));
  MENDFS_TRY(const std::string acl_deleted, access_acl_of(names, folder.attributes));
  if (!can_merge(*there, acl_there, folder.attributes, acl_deleted)) return std::optional<Target>();
  return std::optional(Target{there->inode, is_new, true});
}

/// A merge gives an existing folder the settings that it lacks, and these then apply to other people's files too.
Result<void> RestorePlan::check_may_bring(const FolderRecord& settings, InodeNumber folder) {
  if (subject_.is_admin()) return {};
  MENDFS_TRY(const FolderRecord present, subject_.names().folder(folder));
  MENDFS_TRY(const Duration retention, subject_.names().retention(folder));
  FolderRecord merged = present;
  take_settings(merged, settings);
  const bool shortens_trash = merged.trash && Duration(*merged.trash) < retention;
  const bool adds_quota = merged.quota_bytes != present.quota_bytes || merged.quota_files != present.quota_files;
  if (!shortens_trash && !(adds_quota && is_elsewhere_)) return {};
  return Error{ErrorCode::AccessDenied,
               "a folder of the same name exists, and would get the deleted folder's quota or shorter trash period. "
               "Restore into an empty folder with --to, or ask an administrator"};
}

Result<void> RestorePlan::check_again(const Step& step, InodeNumber into) {
  if (step.directory == 0 || step.is_live) return {};
  // This folder is merged into one that the same restore brings back.
  if (merged_.contains(step.directory) && targets_.at(step.directory).is_new) return {};
  MENDFS_TRY(const std::optional<TrashRecord> entry, subject_.names().trash_entry(step.id));
  if (!entry || entry->is_restored) return {};
  MENDFS_TRY(const Subject::Folder* const folder, subject_.folder(step.directory));
  MENDFS_TRY(const std::optional<Target> stand_in, stand_in_for(*folder, {into, false, false}));
  if (!stand_in || stand_in->is_new || stand_in->folder == targets_.at(step.directory).folder) return {};
  MENDFS_TRY(const FolderRecord settings, subject_.names().folder(step.directory));
  return check_may_bring(settings, stand_in->folder);
}

/// Plans where a deleted folder goes, or the copy of a live one. Requires: its parent has a target.
Result<void> RestorePlan::add_directory(const Subject::Folder& folder) {
  const InodeNumber inode = folder.attributes.inode;
  const Target parent = targets_.at(folder.parent);
  if (is_elsewhere_ && !parent.is_new) MENDFS_TRY_VOID(check_writable(parent.folder));
  MENDFS_TRY(const FolderRecord record, subject_.names().folder(inode));
  MENDFS_TRY(const std::optional<Target> stand_in, stand_in_for(folder, parent));
  const bool is_live = folder.attributes.link_count > 0;
  const std::uint64_t id = is_live ? 0 : record.trash_id;
  if (stand_in) {
    // The user has chosen this place, and a merge may give it settings.
    if (is_elsewhere_ && !stand_in->is_new) MENDFS_TRY_VOID(check_writable(stand_in->folder));
    merged_.insert(inode);
    MENDFS_TRY(const std::optional<TrashRecord> entry, subject_.names().trash_entry(id));
    if (entry && !entry->is_restored) {
      if (!stand_in->is_new) MENDFS_TRY_VOID(check_may_bring(record, stand_in->folder));
      take_settings(gained_[stand_in->folder], record);
    }
  } else {
    MENDFS_TRY_VOID(put_into(parent, {0, 1}));
    ++amount_.directories;
  }
  steps_[folder.depth - 1].push_back({id, folder.parent, inode, is_live});
  targets_[inode] = stand_in.value_or(Target{inode, true, true});
  return {};
}

Result<RestorePlan::Target> RestorePlan::target_for(InodeNumber directory) {
  std::vector<const Subject::Folder*> deleted;
  for (InodeNumber at = directory; !targets_.contains(at);) {
    MENDFS_TRY(const Subject::Folder* const folder, subject_.folder(at));
    const bool is_base = folder->depth <= subject_.base_depth();
    if (is_base || (folder->attributes.link_count > 0 && !is_elsewhere_)) {
      targets_[at] = {is_base ? base_ : at, false, false};
      break;
    }
    deleted.push_back(folder);
    at = folder->parent;
  }
  for (; !deleted.empty(); deleted.pop_back()) MENDFS_TRY_VOID(add_directory(*deleted.back()));
  return targets_.at(directory);
}

Result<void> RestorePlan::add(const RestoreChoice::Candidate& chosen) {
  MENDFS_TRY(const Target target, target_for(chosen.is_directory ? chosen.inode : chosen.parent));
  if (chosen.is_directory) return {};
  const bool counts = !chosen.has_name && files_.insert(chosen.inode).second;
  MENDFS_TRY_VOID(put_into(target, counts ? Need{chosen.bytes, 1} : Need{}));
  ++amount_.files;
  if (counts) amount_.bytes += std::min(chosen.bytes, UINT64_MAX - amount_.bytes);
  MENDFS_TRY(const Subject::Folder* const parent, subject_.folder(chosen.parent));
  steps_[parent->depth].push_back({chosen.id, chosen.parent, 0});
  return {};
}

/// Each folder is checked before its parent, and passes on to that how much it needs.
Result<void> RestorePlan::check_next_quota() {
  const auto deepest = needs_.extract(std::prev(needs_.end()));
  const bool is_new = std::get<0>(deepest.key());
  const InodeNumber inode = std::get<2>(deepest.key());
  const Need need = deepest.mapped();
  MENDFS_TRY(const Subject::Folder* const folder, subject_.folder(inode));
  MENDFS_TRY(FolderRecord record, subject_.names().folder(inode));
  if (is_new && folder->attributes.link_count > 0) record = FolderRecord();
  if (const auto gained = gained_.find(inode); gained != gained_.end()) take_settings(record, gained->second);
  MENDFS_TRY_VOID(check_quota(record, need.bytes, need.inodes));
  if (inode == kRootInode) return {};
  return add_need(is_new ? targets_.at(folder->parent) : Target{folder->parent, false, false}, need);
}

}  // namespace mendfs::metaserver
