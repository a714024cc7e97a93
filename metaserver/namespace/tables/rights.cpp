#include "metaserver/namespace/tables/rights.h"

#include "metaserver/namespace/tables/acl.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/xattrs.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

using protocol::kAccessAclName;
using protocol::kDefaultAclName;

constexpr std::uint32_t kPermissions = 0777;

Result<std::optional<Acl>> find_acl(State& state, const InodeRecord& record, std::string_view name) {
  MENDFS_TRY(const std::optional<std::string> value, find_xattr(state, record, std::string(name)));
  if (!value) return std::optional<Acl>();
  Result<Acl> acl = Acl::parse(*value);
  if (!acl.ok()) return state.damaged("the metadata store holds an ACL that cannot be read");
  return std::optional<Acl>(std::move(*acl));
}

/// Makes it the access ACL, and the mode what that says.
Result<void> store_access_acl(State& state, InodeRecord& record, const Acl& acl) {
  record.attributes.mode = (record.attributes.mode & ~kPermissions) | acl.permissions();
  if (!acl.equals_mode()) return put_xattr(state, record, std::string(kAccessAclName), acl.value());
  const Result<bool> removed = remove_xattr(state, record, std::string(kAccessAclName));
  if (!removed.ok()) return removed.error();
  return {};
}

}  // namespace

Result<void> take_privileges(State& state, InodeRecord& record) {
  std::uint32_t& mode = record.attributes.mode;
  mode &= ~static_cast<std::uint32_t>(S_ISUID);
  if ((mode & S_IXGRP) != 0) mode &= ~static_cast<std::uint32_t>(S_ISGID);
  const Result<bool> removed = remove_xattr(state, record, std::string(protocol::kCapabilityName));
  if (!removed.ok()) return removed.error();
  return {};
}

Result<void> set_mode_and_owner(State& state, InodeRecord& record, std::optional<std::uint32_t> mode,
                                std::optional<std::uint32_t> uid, std::optional<std::uint32_t> gid) {
  protocol::Attributes& attributes = record.attributes;
  if (uid) attributes.uid = *uid;
  if (gid) attributes.gid = *gid;
  if ((uid || gid) && !record.is_directory()) MENDFS_TRY_VOID(take_privileges(state, record));
  if (!mode) return {};
  attributes.mode = (attributes.mode & ~kPermissionBits) | (*mode & kPermissionBits);
  MENDFS_TRY(std::optional<Acl> acl, find_acl(state, record, kAccessAclName));
  if (!acl) return {};
  acl->set_permissions(*mode);
  return store_access_acl(state, record, *acl);
}

Result<void> set_acl(State& state, InodeRecord& record, const std::string& name, const std::string& value) {
  if (S_ISLNK(record.attributes.mode)) return Error{ErrorCode::NotSupported, "a symlink has no ACL"};
  MENDFS_TRY(const Acl acl, Acl::parse(value));
  if (name == kAccessAclName) return store_access_acl(state, record, acl);
  if (!record.is_directory()) return Error{ErrorCode::AccessDenied, "only a directory has a default ACL"};
  return put_xattr(state, record, name, acl.value());
}

Result<void> inherit_rights(State& state, const InodeRecord& parent, std::uint32_t umask, InodeRecord& record) {
  if (S_ISLNK(record.attributes.mode)) return {};
  MENDFS_TRY(std::optional<Acl> acl, find_acl(state, parent, kDefaultAclName));
  if (!acl) {
    record.attributes.mode &= ~(umask & kPermissions);
    return {};
  }
  if (record.is_directory()) MENDFS_TRY_VOID(put_xattr(state, record, std::string(kDefaultAclName), acl->value()));
  acl->restrict_to(record.attributes.mode);
  return store_access_acl(state, record, *acl);
}

}  // namespace mendfs::metaserver
