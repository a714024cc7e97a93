#include "metaserver/snapshots/comparison.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/page_size.h"
#include "env/future.h"
#include "metaserver/snapshots/tree_diff.h"

namespace mendfs::metaserver {
namespace {

using protocol::SeenFile;
using protocol::SeenPair;

constexpr std::size_t kComparedPageBytes = 256u << 10;
constexpr Duration kComparedPageTakesMax = std::chrono::milliseconds(200);

Result<std::optional<SeenFile>> see_if_any(Namespace& names, const std::optional<protocol::Attributes>& found) {
  if (!found) return std::optional<SeenFile>();
  MENDFS_TRY(SeenInode seen, names.see(found->inode));
  return std::optional(
      SeenFile{*found, seen.origin, seen.was_open, std::move(seen.xattrs), std::move(seen.record.symlink_target)});
}

/// Returns the older one of the snapshots in which the two directories lie, if there is any.
Result<std::optional<SnapshotRecord>> older_snapshot(Namespace& names, const protocol::CompareRequest& request) {
  SnapshotId oldest = UINT64_MAX;
  for (const InodeNumber side : {request.before, request.after}) {
    if (protocol::is_snapshots_directory(side)) return Error{ErrorCode::InvalidArgument, "a .snap is not compared"};
    if (!protocol::is_in_snapshot(side)) continue;
    MENDFS_TRY(const protocol::Attributes directory, names.attributes(side));
    oldest = std::min(oldest, directory.change);
  }
  return names.snapshot(oldest);
}

Result<protocol::CompareRequest::Answer> compare_some(Namespace& names, const protocol::CompareRequest& request) {
  MENDFS_TRY(const std::optional<SnapshotRecord> oldest, older_snapshot(names, request));
  MENDFS_TRY(PairedNames paired, pair_names(names, request.before, request.after, request.cookie));
  protocol::CompareRequest::Answer page{{}, paired.until, paired.until == UINT64_MAX};
  std::size_t size = 0;
  for (auto& [place, pair] : paired.pairs) {
    if (size >= page_size(kComparedPageBytes) && place.first != page.pairs.back().cookie) {
      page.next = page.pairs.back().cookie;
      page.end = false;
      break;
    }
    SeenPair seen{std::move(pair.name), place.first, {}, {}, false};
    if (oldest && pair.before && pair.after) {
      MENDFS_TRY(seen.is_unchanged, names.is_untouched_since(*oldest, pair.before->inode, pair.after->inode));
    }
    if (seen.is_unchanged && !request.with_unchanged) continue;
    MENDFS_TRY(seen.before, see_if_any(names, pair.before));
    MENDFS_TRY(seen.after, see_if_any(names, pair.after));
    size += pack(page.pairs.emplace_back(std::move(seen))).size();
  }
  return page;
}

Result<protocol::SeeRequest::Answer> see_now(Namespace& names, const protocol::SeeRequest& request) {
  protocol::SeeRequest::Answer answer;
  MENDFS_TRY(const std::optional<ClusterRecord> cluster, names.cluster());
  if (cluster) answer.cluster = cluster->cluster;
  const bool is_itself = request.name.empty();
  const auto found = is_itself ? names.attributes(request.inode) : names.lookup(request.inode, request.name);
  if (found.code() == ErrorCode::NotFound) return answer;
  if (!found.ok()) return found.error();
  if (protocol::is_snapshots_directory(found->inode)) return answer;
  MENDFS_TRY(answer.file, see_if_any(names, *found));
  return answer;
}

}  // namespace

Task<Result<protocol::SeeRequest::Answer>> see_file(Namespace& names, protocol::SeeRequest request) {
  co_return co_await names.without_blocking([&] { return see_now(names, request); });
}

Task<Result<protocol::CompareRequest::Answer>> compare_folders(Loop& loop, Namespace& names,
                                                               protocol::CompareRequest request) {
  protocol::CompareRequest::Answer all;
  const Time end = loop.now() + kComparedPageTakesMax;
  for (std::size_t size = 0;;) {
    MENDFS_CO_TRY(protocol::CompareRequest::Answer page,
                  co_await names.without_blocking([&] { return compare_some(names, request); }));
    for (SeenPair& pair : page.pairs) size += pack(all.pairs.emplace_back(std::move(pair))).size();
    request.cookie = all.next = page.next;
    all.end = page.end;
    if (all.end || size >= page_size(kComparedPageBytes) || loop.now() >= end) co_return all;
    co_await turn_for_long(loop);
  }
}

}  // namespace mendfs::metaserver
