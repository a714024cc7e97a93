#include "gateway/files/implied_folders.h"

#include <string>
#include <tuple>
#include <utility>

#include "gateway/files/account.h"
#include "protocol/meta/common_folders.h"
#include "protocol/meta/mode.h"

namespace mendfs::gateway {
namespace {

struct FolderRights {
  std::uint32_t mode = 0;
  std::string access_acl;
  std::string default_acl;
  bool operator==(const FolderRights&) const = default;
};

Task<Result<std::string>> acl_named(Tree* tree, const protocol::Attributes* folder, std::string name) {
  if ((folder->mode & protocol::mark_of(name)) == 0) co_return std::string();
  co_return co_await tree->in_time(tree->filesystem().get_xattr(folder->inode, std::move(name)));
}

Task<Result<FolderRights>> rights_of_folder(Tree* tree, const protocol::Attributes* folder) {
  FolderRights rights;
  rights.mode = folder->mode & 01777;
  MENDFS_CO_TRY(rights.access_acl, co_await acl_named(tree, folder, std::string(protocol::kAccessAclName)));
  MENDFS_CO_TRY(rights.default_acl, co_await acl_named(tree, folder, std::string(protocol::kDefaultAclName)));
  co_return rights;
}

/// Whether a new folder would get these rights under this default ACL.
bool are_as_new(const FolderRights& rights, const std::string& inherited) {
  if (inherited.empty() || rights.default_acl != inherited) return false;
  if (!rights.access_acl.empty()) return rights.access_acl == inherited;
  // An ACL of just three entries becomes the mode. Each entry has its rights after a tag.
  constexpr std::size_t kFirstRightsAt = 6;
  constexpr std::size_t kEntrySize = 8;
  std::uint32_t mode = 0;
  for (std::size_t at = kFirstRightsAt; at < inherited.size(); at += kEntrySize)
    mode = mode << 3 | static_cast<unsigned char>(inherited[at]);
  return rights.mode == mode;
}

Task<Result<bool>> has_own_rights(Tree* tree, const protocol::Attributes* folder, const protocol::Attributes* parent) {
  // Its owner could not make it again.
  if (folder->uid != parent->uid && !protocol::is_common_folder(parent->mode)) co_return true;
  MENDFS_CO_TRY(const FolderRights own, co_await rights_of_folder(tree, folder));
  MENDFS_CO_TRY(const FolderRights around, co_await rights_of_folder(tree, parent));
  // It decides the group of its new files.
  if ((folder->mode & S_ISGID) != 0 && folder->gid != parent->gid) co_return true;
  // A default ACL may be younger than the folder.
  if (own == FolderRights{0755, "", ""}) co_return false;
  // Both are the same after a `chmod -R`, which is not about this folder.
  if (own == around && folder->uid == parent->uid && folder->gid == parent->gid) co_return false;
  const bool has_usual_group =
      folder->gid == parent->gid || ((parent->mode & S_ISGID) == 0 && folder->gid == tree->user().gid);
  co_return !has_usual_group || !are_as_new(own, around.default_acl);
}

Task<Result<std::string>> write_min_of(Tree* tree, InodeNumber folder) {
  return tree->in_time(tree->filesystem().get_xattr(folder, "user.mendfs.write_min"));
}

Task<Result<bool>> has_own_settings(Tree* tree, const protocol::Attributes* folder,
                                    const protocol::Attributes* parent) {
  using protocol::folder_op::ListSnapshots;
  using protocol::folder_op::Measure;
  const auto setting_of = [](const protocol::Attributes* one) {
    return std::tuple(one->layout.copy_count, one->layout.block_size, one->layout.stripe_size(), one->inherited);
  };
  if (setting_of(folder) != setting_of(parent)) co_return true;
  if (folder->layout.ring != parent->layout.ring) {
    MENDFS_CO_TRY(const std::string own, co_await write_min_of(tree, folder->inode));
    MENDFS_CO_TRY(const std::string around, co_await write_min_of(tree, parent->inode));
    if (own != around) co_return true;
  }
  MENDFS_CO_TRY(const protocol::FolderReply here, co_await tree->ask_about(folder->inode, Measure()));
  MENDFS_CO_TRY(const protocol::FolderReply above, co_await tree->ask_about(parent->inode, Measure()));
  if (here.quota_bytes != 0 || here.quota_files != 0 || here.trash != above.trash) co_return true;
  // Each page has the schedule. The first one would count the space of all snapshots, and this one is empty.
  const std::string after_all = std::to_string(INT64_MAX);
  MENDFS_CO_TRY(const protocol::FolderReply snapshots,
                co_await tree->ask_about(folder->inode, ListSnapshots(), after_all));
  co_return snapshots.schedule != protocol::Schedule();
}

}  // namespace

Task<Result<bool>> is_worth_keeping(Tree& tree, Path path, protocol::Attributes folder) {
  Path whole = tree.home();
  whole.insert(whole.end(), path.begin(), path.end());
  const bool is_relied_on = co_await tree.accounts().rely_on(std::move(whole), folder.inode);
  if (is_relied_on) co_return true;
  path.pop_back();
  MENDFS_CO_TRY(const protocol::Attributes parent, co_await tree.find(std::move(path)));
  MENDFS_CO_TRY(const bool has_rights, co_await has_own_rights(&tree, &folder, &parent));
  if (has_rights) {
    MENDFS_CO_TRY(const bool is_prefix, co_await is_implied(tree, folder));
    if (is_prefix || (folder.mode & protocol::kHasS3Record) != 0) co_return true;
  }
  co_return co_await has_own_settings(&tree, &folder, &parent);
}

Task<Result<bool>> is_implied(Tree& tree, protocol::Attributes folder) {
  if ((folder.mode & protocol::kHasS3Record) != 0) co_return false;
  const Result<std::string> mark = co_await tree.in_time(tree.filesystem().get_xattr(folder.inode, kImpliedName));
  if (!mark && mark.code() != ErrorCode::NoAttribute) co_return mark.error();
  co_return mark.ok();
}

Task<void> remove_implied(Tree& tree, Path path) {
  Result<Path> there = co_await tree.existing_part(std::move(path));
  for (; there && there->size() > 1; there->pop_back()) {
    const Result<protocol::ReadDirectoryReply> first = co_await tree.list(*there, 0, 1);
    if (!first || !first->entries.empty()) co_return;
    const Result<protocol::Attributes> folder = co_await tree.find(*there);
    if (!folder) co_return;
    const Result<bool> may_go = co_await is_implied(tree, *folder);
    if (!may_go || !*may_go) co_return;
    const Result<bool> stays = co_await is_worth_keeping(tree, *there, *folder);
    if (!stays || *stays) co_return;
    Condition unchanged;  // it may become an object meanwhile
    unchanged.if_match = tag_of(*folder);
    const Result<void> removed = co_await tree.remove(*there, std::move(unchanged));
    if (!removed) co_return;
  }
}

}  // namespace mendfs::gateway
