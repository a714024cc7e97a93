#include "dataserver/service/old_directory.h"

#include <utility>

#include "answers/group.h"
#include "dataserver/service/node_methods.h"
#include "dataserver/service/obedience.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/conversion.h"
#include "protocol/control/known_ring.h"
#include "protocol/control/leader.h"
#include "protocol/control/rescue.h"
#include "rpc/answer.h"
#include "rpc/client.h"

namespace mendfs::dataserver {
namespace {

/// Returns the request if the call is one of this kind, from a holder of the cluster key who runs this release or a
/// later one. The control calls of earlier releases name no level as high as kPromisedLevel.
template <class Request>
std::optional<Request> new_request_in(const rpc::Call& call) {
  if (call.method != Request::kMethod || call.rights != Rights::All || call.parameters.size() != 1) return std::nullopt;
  const auto* const packed = call.parameters.front().get<rpc::Bytes>();
  if (packed == nullptr || level_of_packed(packed->bytes) < kPromisedLevel) return std::nullopt;
  Result<Request> request = unpack<Request>(packed->bytes);
  if (!request.ok()) return std::nullopt;
  return std::move(*request);
}

template <class Request>
bool is_call_of_cluster(const rpc::Call& call, const ClusterId& cluster) {
  const std::optional<Request> request = new_request_in<Request>(call);
  return request && request->cluster == cluster;
}

template <class Reply>
rpc::Value reply_to_cluster(const ClusterId& asking, const ClusterId& own, Reply reply) {
  Result<Reply> result(std::move(reply));
  if (asking != own) result = Error{ErrorCode::Refused, "this dataserver belongs to another cluster"};
  return rpc::Value(rpc::Bytes{protocol::pack_control_reply(result)});
}

protocol::DataserverConversionReply conversion_reply_of(const OldDirectory& directory) {
  const store::Superblock& superblock = directory.superblock;
  protocol::DataserverConversionReply reply;
  reply.state.identity = identity_of(superblock, directory.line);
  reply.state.location = directory.place.location;
  for (const store::RangeState& state : superblock.ranges) {
    const HolderList* const list = superblock.lists.find(state.range);
    if (list == nullptr || !list->has(superblock.slot)) continue;
    protocol::RangeProgress& held = reply.state.ranges.emplace_back();
    held.range = state.range;
    held.list = list->number;
    // A replica that is behind lacks only writes that were never synced.
    held.complete = state.complete && !state.returned;
  }
  return reply;
}

}  // namespace

std::optional<rpc::Value> OldDirectory::answer(const rpc::Call& call, Time now) const {
  // `mend` needs this answer before it can ask for a restore from the dataservers.
  if (call.method == "node.identity" && allows(call.rights, Rights::Status)) {
    answers::DataserverIdentity identity = describe_identity(superblock, line, place);
    identity.protocol_version = superblock.level;
    return rpc::to_value(identity);
  }
  if (const auto request = new_request_in<protocol::DataserverConversionRequest>(call))
    return reply_to_cluster(request->cluster, superblock.cluster, conversion_reply_of(*this));
  const auto request = new_request_in<protocol::KnownRingRequest>(call);
  if (!request) return std::nullopt;
  protocol::KnownRingReply known = known_ring(superblock);
  known.hears_leader = LeaderCalls{.started = waiting_since}.may_be_alive(now);
  known.stores = superblock.stores;
  return reply_to_cluster(request->cluster, superblock.cluster, std::move(known));
}

bool OldDirectory::is_converted_by(const rpc::Call& call) const {
  // A metaserver that restores from the dataservers does not know the filesystem yet, so that call names none.
  return is_call_of_cluster<protocol::LeadRequest>(call, superblock.cluster) ||
         is_call_of_cluster<protocol::HeartbeatRequest>(call, superblock.cluster) ||
         is_call_of_cluster<protocol::RefuseGroupRequest>(call, superblock.cluster) ||
         new_request_in<protocol::ListRescueRequest>(call).has_value();
}

Task<bool> is_metadata_converted(Env* env, ClusterId cluster, std::vector<Address> metaservers) {
  for (const Address& metaserver : metaservers) {
    const Result<rpc::Value> answer =
        co_await rpc::call(env->network, metaserver, "meta.members", {}, env->loop.now() + timing::kHeartbeatTimeout);
    const auto told = rpc::from_answer<answers::GroupMembers>(answer);
    if (told.ok() && told->cluster == to_string(cluster) && told->level >= kPromisedLevel) co_return true;
  }
  co_return false;
}

}  // namespace mendfs::dataserver
