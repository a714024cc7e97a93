// The members of Filesystem that a front end needs for its own checks before an operation.
#include "client/filesystem.h"
#include "client/parts.h"

namespace mendfs::client {

std::optional<protocol::Attributes> Filesystem::last_known_attributes(InodeNumber inode) const {
  const File file = parts_->inodes.find(inode);
  if (file == nullptr) return std::nullopt;
  return file->attributes();
}

Task<Result<protocol::Attributes>> Filesystem::current_attributes(InodeNumber inode) {
  const File file = parts_->inodes.find(inode);
  if (file == nullptr) co_return co_await get_attributes(inode);
  MENDFS_CO_TRY_VOID(co_await parts_->inodes.catch_up(file));
  co_return file->attributes();
}

void Filesystem::forget_given_attributes(InodeNumber inode) { parts_->cache.forget_given(inode); }

bool Filesystem::is_open(InodeNumber inode) const { return parts_->handles.is_open(inode); }

WallTime Filesystem::metaserver_time() const { return parts_->meta.wall_now(); }

}  // namespace mendfs::client
