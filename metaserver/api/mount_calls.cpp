#include "metaserver/api/mount_calls.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

using namespace protocol;

namespace {

constexpr std::size_t kVersionSizeMax = 64;

/// Narrows `reply` to the folder's quota. The quotas of the folders above it were applied before.
void limit_by_quota(StatFsReply& reply, const FolderRecord& folder) {
  if (folder.quota_bytes != 0) {
    const std::uint64_t room = folder.quota_bytes - std::min(folder.quota_bytes, folder.sums.bytes());
    const bool is_known = reply.total_bytes > 0;
    reply.free_bytes = is_known ? std::min(reply.free_bytes, room) : room;
    reply.withheld_bytes = room - reply.free_bytes;
    reply.contested_bytes = std::min(reply.contested_bytes, reply.withheld_bytes);
    reply.total_bytes = folder.quota_bytes;
  }
  if (folder.quota_files != 0) {
    reply.inode_count = folder.sums.inodes();
    const std::uint64_t room = folder.quota_files - std::min(folder.quota_files, reply.inode_count);
    reply.free_inodes = std::min(room, reply.free_inodes.value_or(room));
  }
}

}  // namespace

Task<Result<OpenSessionRequest::Answer>> MountCalls::open(OpenSessionRequest request) {
  // The request of the oldest clients names no release, so unpacking has left this program's own release there.
  if (request.level < kPromisedLevel) request.release = {};
  if (request.release.version.size() > kVersionSizeMax) co_return Error{ErrorCode::Malformed, "a version is too long"};
  // A filesystem that is still to be made may get any level that this program knows.
  MENDFS_CO_TRY(const std::optional<ClusterRecord> made, leading_.names.cluster());
  const Level level =
      made ? leading_.names.level() : std::clamp(request.release.oldest, leading_.names.level(), newest_level());
  MENDFS_CO_TRY_VOID(check_release("this client", request.release, level));
  if (request.call.session.is_zero()) co_return Error{ErrorCode::Malformed, "a session has an id that is not zero"};
  if (request.client_name.size() > kPathSizeMax) co_return Error{ErrorCode::Malformed, "a client's name is too long"};
  ClusterCreator::FirstMount first{
      .addresses = std::move(request.addresses), .root_uid = request.root_uid, .root_gid = request.root_gid};
  MENDFS_CO_TRY_VOID(co_await creator_.ensure_cluster(std::move(first)));
  MENDFS_CO_TRY_VOID(check_release("this client", request.release, leading_.names.level()));
  if (request.level < leading_.names.level())
    co_return Error{ErrorCode::Unavailable, "the filesystem has a newer format version"};
  OpenSession command{.session = request.call.session,
                      .client_name = std::move(request.client_name),
                      .follows = request.follows,
                      .release = std::move(request.release),
                      .client_kind = request.client_kind};
  MENDFS_CO_TRY_VOID(co_await sessions_.open(std::move(command)));
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, leading_.names.cluster());
  MENDFS_ASSERT(cluster.has_value());
  OpenSessionRequest::Answer answer;
  answer.cluster = cluster->cluster;
  MENDFS_CO_TRY(answer.ring, lists_.info());
  co_return answer;
}

Result<StatFsReply> MountCalls::stat_fs(const StatFsRequest& request) {
  StatFsReply reply;
  MENDFS_TRY(reply.inode_count, leading_.names.inode_count());
  MENDFS_TRY(const std::optional<Space> space, space_.measure_shown(leading_.names));
  if (space) {
    // After a restore the trash may not give its space back. A repair that waits for room may use that space up.
    MENDFS_TRY(const Space purged, gate_.is_closed() ? *space : without_trash(leading_.names, *space));
    Space shown = holders_.waits().requests.empty() ? purged : *space;
    // The fullest disk may have little of the trash, and nothing evens out the disks while a replica is missing.
    MENDFS_TRY(const SharedRing ring, leading_.map.state());
    if (lacks_a_replica(*ring->lists))
      shown = {.used = std::midpoint(shown.used, space->used), .free = std::midpoint(shown.free, space->free)};
    reply.free_bytes = shown.free;
    reply.contested_bytes = purged.free - shown.free;
    reply.total_bytes = shown.used + shown.free;
  }
  if (request.at == 0) return reply;
  const Result<std::vector<Ancestor>> quotas = leading_.names.quotas(request.at);
  if (quotas.ok())
    for (auto above = quotas->rbegin(); above != quotas->rend(); ++above) limit_by_quota(reply, above->folder);
  return reply;
}

Result<RenewRequest::Answer> MountCalls::renew(const RenewRequest& request) {
  MENDFS_TRY(const Release release, leading_.names.release_of(request.call.session));
  if (release.newest < leading_.names.level())
    return check_release("this client", release, leading_.names.level()).error();
  RenewRequest::Answer answer;
  const Duration left = sessions_.lease_left(request.call.session);
  MENDFS_TRY(answer.unlinked, sessions_.renew(request.call.session, request.not_open));
  // A mount renews early if it cannot reach a dataserver, or if a dataserver knows newer lists.
  if (left > timing::kSessionLease - timing::kSessionRenew / 2) heartbeats_.look_now();
  MENDFS_TRY(answer.ring, lists_.info(request.lists, request.digest));
  MENDFS_TRY(answer.broken_locks, locks_.broken(request.call.session));
  return answer;
}

}  // namespace mendfs::metaserver
