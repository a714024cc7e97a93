#include "metaserver/api/mount_calls.h"

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::metaserver {

using namespace protocol;

Task<Result<OpenSessionRequest::Answer>> MountCalls::open(OpenSessionRequest request) {
  if (request.protocol_version != kProtocolVersion)
    co_return Error{ErrorCode::Refused,
                    fmt::format("this metaserver speaks protocol version {}, the mount {}: use programs "
                                "of one version",
                                kProtocolVersion, request.protocol_version)};
  if (request.call.session.is_zero()) co_return Error{ErrorCode::Malformed, "a session has an id that is not zero"};
  if (request.client_name.size() > kPathSizeMax) co_return Error{ErrorCode::Malformed, "a client's name is too long"};
  ClusterCreator::FirstMount first{
      .addresses = std::move(request.addresses), .root_uid = request.root_uid, .root_gid = request.root_gid};
  MENDFS_CO_TRY_VOID(co_await creator_.ensure_cluster(std::move(first)));
  MENDFS_CO_TRY_VOID(co_await sessions_.open(request.call.session, std::move(request.client_name), request.follows));
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, submitter_.checked(names_.cluster()));
  MENDFS_ASSERT(cluster.has_value());
  OpenSessionRequest::Answer answer;
  answer.cluster = cluster->cluster;
  MENDFS_CO_TRY(answer.ring, lists_.info());
  answer.lease_ms = static_cast<std::uint32_t>(std::chrono::milliseconds(timing::kSessionLease).count());
  co_return answer;
}

Result<StatFsReply> MountCalls::stat_fs() {
  StatFsReply reply;
  MENDFS_TRY(reply.inode_count, submitter_.checked(names_.inode_count()));
  MENDFS_TRY(const std::optional<Space> space, space_.measure());
  if (!space) return reply;
  reply.free_bytes = space->free;
  reply.total_bytes = space->used + space->free;
  return reply;
}

Result<RenewRequest::Answer> MountCalls::renew(const RenewRequest& request) {
  RenewRequest::Answer answer;
  const Duration left = sessions_.lease_left(request.call.session);
  MENDFS_TRY(answer.unlinked, sessions_.renew(request.call.session, request.not_open));
  // Before its time: it cannot reach a dataserver, or this one knows newer lists.
  if (left > timing::kSessionLease - timing::kSessionRenew / 2) heartbeats_.look_now();
  MENDFS_TRY(answer.ring, lists_.info(request.lists, request.digest));
  MENDFS_TRY(answer.broken_locks, locks_.broken(request.call.session));
  return answer;
}

}  // namespace mendfs::metaserver
