#include "fuseclient/requests/deleted_inodes.h"

#include <chrono>

#include "fuseclient/system/process.h"
#include "protocol/meta/snapshot_numbers.h"

namespace mendfs::fuse {
namespace {

/// Without a trash, the metaserver takes about as long to find out that no mount has the file open.
constexpr WallTime kUsableAfterDeletion = std::chrono::nanoseconds(std::chrono::seconds(5)).count();

}  // namespace

bool is_deleted(const protocol::Attributes& attributes) {
  return attributes.link_count == 0 && !protocol::is_in_snapshot(attributes.inode);
}

Error deleted_inode() { return {ErrorCode::StaleHandle, "the file or folder was deleted"}; }

Result<void> check_not_stale(const client::Filesystem& fs, const protocol::Attributes& attributes, WallTime asked) {
  if (!is_deleted(attributes) || fs.is_open(attributes.inode)) return {};
  // The deletion has set the ctime. A ctime in the future means that the clock was set back since.
  const bool is_recent =
      attributes.ctime > asked - kUsableAfterDeletion && attributes.ctime < fs.metaserver_time() + kUsableAfterDeletion;
  if (!is_recent) return deleted_inode();
  return {};
}

Task<Result<void>> check_may_open(Requests& requests, pid_t thread, InodeNumber inode) {
  client::Filesystem& fs = requests.filesystem();
  const WallTime asked = fs.metaserver_time();
  MENDFS_CO_TRY(const protocol::Attributes attributes, co_await fs.get_attributes(inode));
  MENDFS_CO_TRY_VOID(check_not_stale(fs, attributes, asked));
  if (!is_deleted(attributes) || fs.is_open(inode)) co_return Result<void>();
  const SystemCall call = co_await requests.call_of(thread);
  if (call == SystemCall::OpenByHandle) co_return deleted_inode();
  co_return Result<void>();
}

}  // namespace mendfs::fuse
