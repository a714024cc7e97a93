// Attributes of inodes, and of the whole filesystem.
#include <sys/stat.h>

#include <memory>
#include <optional>
#include <utility>

#include "fuseclient/requests/deleted_inodes.h"
#include "fuseclient/requests/operations.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/requests/set_id_bits.h"
#include "fuseclient/system/convert.h"

namespace mendfs::fuse {
namespace {

using client::Filesystem;

struct Found {
  protocol::Attributes attributes;
  std::uint64_t used_size = 0;
};

Task<Result<Found>> find(Filesystem& filesystem, InodeNumber inode) {
  const WallTime asked = filesystem.metaserver_time();
  MENDFS_CO_TRY(protocol::Attributes attributes, co_await filesystem.get_attributes(inode));
  // A folder, a FIFO or a device may be in use without the mount knowing it.
  if (S_ISREG(attributes.mode) || S_ISLNK(attributes.mode))
    MENDFS_CO_TRY_VOID(check_not_stale(filesystem, attributes, asked));
  const std::uint64_t used_size = co_await filesystem.used_size(attributes);
  co_return Found{std::move(attributes), used_size};
}

void getattr(fuse_req_t request, fuse_ino_t inode, fuse_file_info*) {
  Requests::of(request).start(
      request, [inode](Filesystem& fs) { return find(fs, inode); },
      [](fuse_req_t asked, const Found& found) {
        const protocol::Attributes& attributes = found.attributes;
        struct stat status = to_stat(attributes);
        status.st_blocks = blocks_of(found.used_size);
        fuse_reply_attr(asked, &status, to_seconds(Requests::of(asked).filesystem().may_keep(attributes)));
      });
}

/// The truncate counts as answered when nobody has the result any more.
std::shared_ptr<void> begin_cut(fuse_req_t request, InodeNumber inode, std::uint64_t size) {
  Requests& requests = Requests::of(request);
  requests.cuts().record_question(inode, size, fuse_req_ctx(request)->pid, requests.loop().now());
  return {nullptr, [&requests, inode](void*) { requests.cuts().record_answer(inode, requests.loop().now()); }};
}

Task<Result<protocol::Attributes>> set_attributes(Filesystem& fs, protocol::SetAttributesRequest wanted,
                                                  std::optional<client::HandleId> handle, Caller caller) {
  MENDFS_CO_TRY(const protocol::SetAttributesRequest change, co_await with_set_id_bits_cleared(fs, wanted, caller));
  co_return co_await fs.set_attributes(change, handle);
}

void setattr(fuse_req_t request, fuse_ino_t inode, struct stat* wanted, int to_set, fuse_file_info* file) {
  const auto handle = file != nullptr ? std::optional(file->fh) : std::nullopt;
  protocol::SetAttributesRequest change = to_set_attributes(inode, *wanted, to_set);
  if (change.size == 0u) change.by = Requests::of(request).actor_of(request);
  std::shared_ptr<void> cut = change.size ? begin_cut(request, inode, *change.size) : nullptr;
  Requests::of(request).start(
      request, [&](Filesystem& fs) { return set_attributes(fs, change, handle, caller_of(request)); },
      [cut = std::move(cut)](fuse_req_t asked, const protocol::Attributes& attributes) {
        const struct stat status = to_stat(attributes);
        Requests::of(asked).filesystem().must_not_keep(attributes.inode);
        fuse_reply_attr(asked, &status, 0);
      });
}

void statfs(fuse_req_t request, fuse_ino_t inode) {
  Requests::of(request).start(
      request, [inode](Filesystem& fs) { return fs.statfs(inode); },
      [](fuse_req_t answered, const protocol::StatFsReply& reply) {
        const struct statvfs status = to_statvfs(reply);
        fuse_reply_statfs(answered, &status);
      });
}

}  // namespace

void add_attribute_operations(fuse_lowlevel_ops& operations) {
  operations.getattr = getattr;
  operations.setattr = setattr;
  operations.statfs = statfs;
}

}  // namespace mendfs::fuse
