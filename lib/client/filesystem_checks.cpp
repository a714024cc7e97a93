// The members of Filesystem that a front end needs for its own checks before an operation.
#include "client/filesystem.h"
#include "client/parts.h"

namespace mendfs::client {
namespace {

/// Open files can be written while the metaserver is offline, so a write waits only briefly for newer attributes.
constexpr auto kAttributesWaitMax = std::chrono::milliseconds(500);

Task<void> catch_up_and_tell(Inodes* inodes, File file, Promise<Result<void>> done) {
  Result<void> caught_up = co_await inodes->catch_up(std::move(file));
  done.set(std::move(caught_up));
}

}  // namespace

std::optional<protocol::Attributes> Filesystem::last_known_attributes(InodeNumber inode) const {
  const File file = parts_->inodes.find(inode);
  if (file == nullptr) return std::nullopt;
  return file->attributes();
}

Task<Result<protocol::Attributes>> Filesystem::current_attributes(InodeNumber inode) {
  const File file = parts_->inodes.find(inode);
  if (file == nullptr) co_return co_await get_attributes(inode);
  if (!Inodes::is_behind(*file) || !parts_->cache.hears_changes()) co_return file->attributes();
  auto [promise, future] = make_promise<Result<void>>(parts_->loop);
  parts_->background.spawn(catch_up_and_tell(&parts_->inodes, file, promise));
  const std::optional<Result<void>> caught_up = co_await future.until(parts_->loop.now() + kAttributesWaitMax);
  if (caught_up && !caught_up->ok()) co_return caught_up->error();
  co_return file->attributes();
}

void Filesystem::forget_given_attributes(InodeNumber inode) { parts_->cache.forget_given(inode); }

bool Filesystem::is_open(InodeNumber inode) const { return parts_->handles.is_open(inode); }

WallTime Filesystem::metaserver_time() const { return parts_->meta.wall_now(); }

}  // namespace mendfs::client
