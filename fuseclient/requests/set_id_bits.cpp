#include "fuseclient/requests/set_id_bits.h"

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <utility>

namespace mendfs::fuse {
namespace {

constexpr std::uint32_t kSetIdBits = S_ISUID | S_ISGID;

/// Follows setattr_should_drop_suidgid(), chown_common() and posix_acl_update_mode() in Linux.
std::uint32_t set_id_bits_to_clear(const protocol::Attributes& file, const Caller& caller, FileChange change) {
  if ((file.mode & kSetIdBits) == 0) return 0;
  const Credentials credentials = Credentials::of(caller);
  const bool is_outsider = !credentials.is_in_group_or_capable(file.uid, file.gid);
  if (change == FileChange::AccessAcl) return is_outsider ? file.mode & S_ISGID : 0;
  // The kernel and the metaserver clear the other bits at a chown.
  if (change == FileChange::Owner) return is_outsider && !S_ISDIR(file.mode) ? file.mode & S_ISGID : 0;
  if (credentials.has_fsetid()) return 0;
  return file.mode & (is_outsider || (file.mode & S_IXGRP) != 0 ? kSetIdBits : S_ISUID);
}

/// Root normally keeps the bits, so its changes need not wait to hear whether another mount has just set them.
Task<Result<protocol::Attributes>> attributes_for(client::Filesystem& fs, InodeNumber inode, Caller caller,
                                                  bool is_write) {
  if (caller.uid == 0) {
    std::optional<protocol::Attributes> known = fs.last_known_attributes(inode);
    if (known && (known->mode & kSetIdBits) == 0) co_return std::move(*known);
  }
  // A write must go on while the metaserver is offline, if need be with the last known mode. The other changes need the
  // metaserver anyway.
  if (is_write) co_return co_await fs.current_attributes(inode);
  co_return co_await fs.get_attributes(inode);
}

}  // namespace

Caller caller_of(fuse_req_t request) {
  const fuse_ctx& context = *fuse_req_ctx(request);
  return {.thread = context.pid, .uid = context.uid, .gid = context.gid};
}

Task<Result<void>> clear_set_id_bits(client::Filesystem& fs, InodeNumber inode, Caller caller, FileChange change) {
  MENDFS_CO_TRY(const protocol::Attributes file,
                co_await attributes_for(fs, inode, caller, change == FileChange::Content));
  const std::uint32_t bits = set_id_bits_to_clear(file, caller, change);
  if (bits == 0) co_return Result<void>();
  protocol::SetAttributesRequest request;
  request.inode = inode;
  // Unlike a new mode, `clear_suid` cannot undo a concurrent chmod. But it keeps setgid without group execute.
  if (change == FileChange::Content && ((bits & S_ISGID) == 0 || (file.mode & S_IXGRP) != 0))
    request.clear_suid = true;
  else
    request.mode = file.mode & ALLPERMS & ~bits;
  MENDFS_CO_TRY_VOID(co_await fs.set_attributes(request));
  fs.forget_given_attributes(inode);
  co_return Result<void>();
}

Task<Result<protocol::SetAttributesRequest>> with_set_id_bits_cleared(client::Filesystem& fs,
                                                                      protocol::SetAttributesRequest request,
                                                                      Caller caller) {
  const bool sets_owner = request.uid || request.gid;
  // chown(-1, -1) arrives as a request that sets nothing.
  const bool is_empty = !sets_owner && !request.size && !request.mode && !request.atime && !request.mtime;
  if (!sets_owner && !request.size && !is_empty) co_return request;
  MENDFS_CO_TRY(const protocol::Attributes file, co_await attributes_for(fs, request.inode, caller, false));
  // The kernel lets anybody send an empty request, but only the owner and root may change the mode that way.
  if (is_empty && caller.uid != file.uid && caller.uid != 0) co_return request;
  const std::uint32_t bits = set_id_bits_to_clear(file, caller, request.size ? FileChange::Content : FileChange::Owner);
  if (bits != 0) request.mode = request.mode.value_or(file.mode & ALLPERMS) & ~bits;
  co_return request;
}

}  // namespace mendfs::fuse
