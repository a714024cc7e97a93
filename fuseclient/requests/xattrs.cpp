// Extended attributes. Who may set or see which is the kernel's to say, but for the names of trusted.* in a list.
#include <sys/xattr.h>
#include <unistd.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "fuseclient/requests/operations.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/requests/set_id_bits.h"
#include "fuseclient/system/convert.h"
#include "protocol/meta/mode.h"
#include "protocol/meta/mount_xattr.h"
#include "protocol/meta/xattr.h"

namespace mendfs::fuse {
namespace {

using client::Filesystem;

/// As getxattr(2) and listxattr(2): size 0 asks how large it is.
void reply_bytes(fuse_req_t request, const std::string& bytes, std::size_t size) {
  if (size == 0) {
    fuse_reply_xattr(request, bytes.size());
  } else if (size < bytes.size()) {
    fuse_reply_err(request, ERANGE);
  } else {
    fuse_reply_buf(request, bytes.data(), bytes.size());
  }
}

constexpr std::string_view kTrusted = "trusted.";
/// Samba keeps the ACLs of Windows there, and obeys them itself.
constexpr std::string_view kWindowsAcl = "security.NTACL";

/// Answers for what nobody would obey, such as labels of SELinux.
bool refuse_foreign_class(fuse_req_t request, std::string_view name) {
  if (name.starts_with("user.") || name.starts_with(kTrusted) || name == kWindowsAcl || protocol::mark_of(name) != 0)
    return false;
  fuse_reply_err(request, EOPNOTSUPP);
  return true;
}

/// Write permission on a folder is not enough to change its storage settings, since they also apply to other users'
/// files below it. As for quotas, the administrators are root and the user who mounted the filesystem.
bool refuse_storage_setting(fuse_req_t request, std::string_view name) {
  const uid_t caller = fuse_req_ctx(request)->uid;
  if (!protocol::is_storage_setting(name) || caller == 0 || caller == ::getuid()) return false;
  fuse_reply_err(request, EPERM);
  return true;
}

void getxattr(fuse_req_t request, fuse_ino_t inode, const char* name, std::size_t size) {
  if (std::string_view(name) != protocol::kMetaserverXattr && refuse_foreign_class(request, name)) return;
  Requests::of(request).start(
      request, [inode, name = std::string(name)](Filesystem& fs) { return fs.get_xattr(inode, name); },
      [size](fuse_req_t answered, const std::string& value) { reply_bytes(answered, value, size); });
}

void listxattr(fuse_req_t request, fuse_ino_t inode, std::size_t size) {
  Requests::of(request).start(
      request, [inode](Filesystem& fs) { return fs.list_xattrs(inode); },
      [size](fuse_req_t answered, const std::vector<std::string>& names) {
        const bool is_root = fuse_req_ctx(answered)->uid == 0;
        std::string list;
        for (const std::string& name : names)
          if (is_root || !name.starts_with(kTrusted)) list.append(name).push_back('\0');
        reply_bytes(answered, list, size);
      });
}

Task<Result<void>> set_xattr(Filesystem& fs, protocol::SetXattrRequest change, Caller caller) {
  if (change.name == protocol::kAccessAclName)
    MENDFS_CO_TRY_VOID(co_await clear_set_id_bits(fs, change.inode, caller, FileChange::AccessAcl));
  co_return co_await fs.set_xattr(std::move(change));
}

void setxattr(fuse_req_t request, fuse_ino_t inode, const char* name, const char* value, std::size_t size, int flags) {
  if (refuse_foreign_class(request, name) || refuse_storage_setting(request, name)) return;
  protocol::SetXattrRequest change;
  change.inode = inode;
  change.name = name;
  change.value.assign(value, size);
  change.create = (flags & XATTR_CREATE) != 0;
  change.replace = (flags & XATTR_REPLACE) != 0;
  Requests::of(request).start(
      request, [&](Filesystem& fs) { return set_xattr(fs, std::move(change), caller_of(request)); }, reply_done);
}

/// An ACL that is not there is removed without an error. The kernel also asks for this when an empty one is set.
Task<Result<void>> remove_xattr(Filesystem& fs, InodeNumber inode, std::string name) {
  const bool is_acl = name.starts_with("system.posix_acl_");
  const Result<void> removed = co_await fs.remove_xattr(inode, std::move(name));
  if (is_acl && removed.code() == ErrorCode::NoAttribute) co_return Result<void>{};
  co_return removed;
}

void removexattr(fuse_req_t request, fuse_ino_t inode, const char* name) {
  if (refuse_foreign_class(request, name) || refuse_storage_setting(request, name)) return;
  Requests::of(request).start(
      request, [inode, name = std::string(name)](Filesystem& fs) { return remove_xattr(fs, inode, name); }, reply_done);
}

}  // namespace

void add_xattr_operations(fuse_lowlevel_ops& operations) {
  operations.getxattr = getxattr;
  operations.listxattr = listxattr;
  operations.setxattr = setxattr;
  operations.removexattr = removexattr;
}

}  // namespace mendfs::fuse
