// What the metaserver tells and asks about files.
#include <algorithm>
#include <utility>

#include "dataserver/service/control.h"
#include "dataserver/service/obedience.h"

namespace mendfs::dataserver {

Task<Result<protocol::CutsReply>> Control::handle(protocol::CutsRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  MENDFS_CO_TRY_VOID(co_await parts_.replica.record_cuts(std::move(request.records)));
  co_return protocol::CutsReply{start_id_};
}

Task<Result<protocol::ExtentsReply>> Control::handle(protocol::ExtentsRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  protocol::ExtentsReply reply;
  MENDFS_CO_TRY(reply.sizes, parts_.replica.extents(request.files));
  for (std::size_t i = 0; i < std::min(request.files.size(), request.known_sizes.size()); ++i) {
    MENDFS_CO_TRY(const std::uint64_t gap, parts_.replica.first_gap(request.files[i], request.known_sizes[i]));
    reply.gaps.push_back(gap);
  }
  co_return reply;
}

Task<Result<protocol::SettleRingReply>> Control::handle(protocol::SettleRingRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  protocol::SettleRingReply reply;
  MENDFS_CO_TRY(reply.ranges, co_await parts_.replica.settle(request.layout, request.lists));
  co_return reply;
}

Task<Result<protocol::KnownCutsReply>> Control::handle(protocol::KnownCutsRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  if (request.inodes.size() > protocol::KnownCutsRequest::kCountMax)
    co_return Error{ErrorCode::Malformed, "too many files at once"};
  protocol::KnownCutsReply reply;
  for (const InodeNumber inode : request.inodes) {
    MENDFS_CO_TRY(store::FileCuts known, parts_.store.cuts(inode));
    if (!known.is_empty()) reply.records.push_back(std::move(known));
  }
  co_return reply;
}

}  // namespace mendfs::dataserver
