// Extended attributes: user.* and trusted.* are kept as they are, as are security.*; who may set them is the kernel's
// to say. POSIX ACLs (system.posix_acl_*) have to be such, and the mode follows them.
#include "metaserver/namespace/tables/xattrs.h"

#include "metaserver/namespace/records/limits.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/rights.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {

static_assert(kXattrCountMax * (kXattrNameSizeMax + 1) <= 65536,
              "listxattr fails beyond XATTR_LIST_MAX: limit the names in all before you allow more of them");

namespace {

bool is_acl(std::string_view name) { return name == protocol::kAccessAclName || name == protocol::kDefaultAclName; }

Result<void> check_xattr_name(std::string_view name) {
  if (name.empty() || name.size() > kXattrNameSizeMax)
    return Error{ErrorCode::TooSmall, "names of extended attributes have 1 to 255 bytes"};
  if (name.find('\0') != std::string_view::npos)
    return Error{ErrorCode::InvalidArgument, "the name of an extended attribute has no NUL in it"};
  if (is_acl(name)) return {};
  for (const std::string_view prefix : {"user.", "trusted.", "security."}) {
    if (!name.starts_with(prefix)) continue;
    if (name.size() == prefix.size())
      return Error{ErrorCode::InvalidArgument, "the extended attribute has no name after its prefix"};
    return {};
  }
  return Error{ErrorCode::NotSupported, "extended attributes are called user.*, trusted.* or security.*, or are ACLs"};
}

std::uint32_t bytes_of_xattr(const std::string& name, const std::string& value) {
  return static_cast<std::uint32_t>(name.size() + value.size());
}

}  // namespace

Result<std::optional<std::string>> find_xattr(State& state, const InodeRecord& record, const std::string& name) {
  if (record.xattr_count == 0) return std::optional<std::string>();
  return state.get(keys::xattr(record.inode(), name));
}

Result<void> put_xattr(State& state, InodeRecord& record, const std::string& name, const std::string& value) {
  MENDFS_TRY(const std::optional<std::string> old, find_xattr(state, record, name));
  if (old)
    record.xattr_bytes -= bytes_of_xattr(name, *old);
  else
    ++record.xattr_count;
  record.xattr_bytes += bytes_of_xattr(name, value);
  if (record.xattr_count > kXattrCountMax || record.xattr_bytes > kXattrBytesMax)
    return Error{ErrorCode::NoSpace, "an inode has at most 256 extended attributes of 131072 bytes in all"};
  record.attributes.mode |= protocol::mark_of(name);
  state.put(keys::xattr(record.inode(), name), value);
  return {};
}

Result<bool> remove_xattr(State& state, InodeRecord& record, const std::string& name) {
  MENDFS_TRY(const std::optional<std::string> old, find_xattr(state, record, name));
  if (!old) return false;
  --record.xattr_count;
  record.xattr_bytes -= bytes_of_xattr(name, *old);
  record.attributes.mode &= ~protocol::mark_of(name);
  state.remove(keys::xattr(record.inode(), name));
  return true;
}

Body apply_body(Context& context, const protocol::SetXattrRequest& request) {
  MENDFS_TRY_VOID(check_xattr_name(request.name));
  if (request.value.size() > protocol::kXattrValueSizeMax)
    return Error{ErrorCode::TooBig, "extended attributes have at most 65536 bytes"};
  if (request.create && request.replace)
    return Error{ErrorCode::InvalidArgument, "an extended attribute is either created or replaced"};
  MENDFS_TRY(InodeRecord record, load_inode(context.state, request.inode));
  MENDFS_TRY(const std::optional<std::string> old, find_xattr(context.state, record, request.name));
  if (old && request.create) return Error{ErrorCode::Exists, "the extended attribute is there"};
  if (!old && request.replace) return Error{ErrorCode::NoAttribute, "no such extended attribute"};
  const auto set = is_acl(request.name) ? set_acl : put_xattr;
  MENDFS_TRY_VOID(set(context.state, record, request.name, request.value));
  touch(context, record);
  store_inode(context.state, record);
  return pack(protocol::Nothing{});
}

Body apply_body(Context& context, const protocol::RemoveXattrRequest& request) {
  MENDFS_TRY(InodeRecord record, load_inode(context.state, request.inode));
  MENDFS_TRY(const bool was_there, remove_xattr(context.state, record, request.name));
  if (!was_there) return Error{ErrorCode::NoAttribute, "no such extended attribute"};
  touch(context, record);
  store_inode(context.state, record);
  return pack(protocol::Nothing{});
}

}  // namespace mendfs::metaserver
