#include "metaserver/undo/restore_plan.h"

#include <algorithm>

#include "metaserver/namespace/tables/sums.h"

namespace mendfs::metaserver {

InodeNumber RestorePlan::live(InodeNumber parent) const {
  const Target& target = targets_.at(parent);
  return target.is_restored ? 0 : target.nearest;
}

Result<void> RestorePlan::put_into(const Target& target, Need need) {
  if (!target.is_new && writable_.insert(target.nearest).second) {
    MENDFS_TRY(const protocol::Attributes folder, subject_.names().attributes(target.nearest));
    MENDFS_TRY_VOID(subject_.check(folder, protocol::kMayWrite | protocol::kMaySearch));
  }
  Need& sum = needs_[target.nearest];
  sum.bytes += std::min(need.bytes, UINT64_MAX - sum.bytes);
  sum.inodes += need.inodes;
  return {};
}

/// A deleted one. Requires: its parent has a target.
Result<void> RestorePlan::add_directory(const Subject::Folder& folder) {
  const InodeNumber inode = folder.attributes.inode;
  const Target parent = targets_.at(folder.parent);
  Target own{parent.nearest, true, true};
  if (!parent.is_new) {
    const Result<protocol::Attributes> there = subject_.names().lookup(parent.nearest, folder.name);
    if (!there.ok() && there.code() != ErrorCode::NotFound) return there.error();
    if (there.ok() && can_stand_in(*there, folder.attributes)) own = {there->inode, false, true};
  }
  if (own.is_new) MENDFS_TRY_VOID(put_into(parent, {0, 1}));
  MENDFS_TRY(const FolderRecord record, subject_.names().folder(inode));
  steps_[folder.depth - 1].push_back({record.trash_id, folder.parent, inode});
  targets_[inode] = own;
  return {};
}

Result<RestorePlan::Target> RestorePlan::target_for(InodeNumber directory) {
  std::vector<const Subject::Folder*> deleted;
  for (InodeNumber at = directory; !targets_.contains(at);) {
    MENDFS_TRY(const Subject::Folder* const folder, subject_.folder(at));
    const bool is_base = folder->depth <= subject_.base_depth();
    if (is_base || folder->attributes.link_count > 0) {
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
  MENDFS_TRY(const Subject::Folder* const parent, subject_.folder(chosen.parent));
  steps_[parent->depth].push_back({chosen.id, chosen.parent, 0});
  return {};
}

Result<void> RestorePlan::check_quotas() {
  std::map<InodeNumber, Need> totals;
  for (const auto& [directory, need] : needs_) {
    MENDFS_TRY(const std::vector<Ancestor> quotas, subject_.names().quotas(directory));
    for (const Ancestor& quota : quotas) {
      Need& total = totals[quota.inode];
      total.bytes += std::min(need.bytes, UINT64_MAX - total.bytes);
      total.inodes += need.inodes;
    }
  }
  for (const auto& [directory, total] : totals) {
    MENDFS_TRY(const FolderRecord folder, subject_.names().folder(directory));
    MENDFS_TRY_VOID(check_quota(folder, total.bytes, total.inodes));
  }
  return {};
}

}  // namespace mendfs::metaserver
