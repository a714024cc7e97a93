// What the metaserver tells and asks about files.
#include <algorithm>
#include <utility>

#include "dataserver/service/control.h"
#include "dataserver/service/obedience.h"

namespace mendfs::dataserver {
namespace {

/// Else it may lack the only blocks of a number.
Result<void> check_all_complete(const replication::Node& node, std::uint64_t lists) {
  MENDFS_TRY_VOID(node.check_lists(lists));
  const auto is_complete = [&](Range range) { return node.is_complete(range); };
  if (node.joined() && std::ranges::all_of(node.ranges(), is_complete)) return {};
  return Error{ErrorCode::Unavailable, "it is being rebuilt"};
}

}  // namespace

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

Task<Result<protocol::MergePieceReply>> Control::handle(protocol::MergePieceRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  co_return co_await parts_.replica.merge_piece(std::move(request));
}

Task<Result<protocol::KnownCutsReply>> Control::handle(protocol::KnownCutsRequest request) {
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  if (request.inodes.size() > protocol::KnownCutsRequest::kCountMax)
    co_return Error{ErrorCode::Malformed, "too many files at once"};
  protocol::KnownCutsReply reply;
  for (const InodeNumber inode : request.inodes) {
    MENDFS_CO_TRY(store::FileCuts known, parts_.store.cuts(inode));
    MENDFS_CO_TRY(const bool is_dead, parts_.store.is_dead(inode));
    if (!known.is_empty()) reply.records.push_back(std::move(known));
    if (is_dead) reply.dead.push_back(inode);
  }
  co_return reply;
}

Task<Result<protocol::SurveyReply>> Control::handle(protocol::SurveyRequest request) {
  replication::Node& node = parts_.replica.node();
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  MENDFS_CO_TRY_VOID(check_all_complete(node, request.lists));
  Result<protocol::SurveyReply> reply =
      co_await parts_.store.survey(std::move(request.in_use), request.from, request.until);
  if (!reply.ok()) node.stop_if_store_failed(reply.error());
  MENDFS_CO_TRY_VOID(check_all_complete(node, request.lists));
  co_return reply;
}

Task<Result<protocol::DeadReply>> Control::handle(protocol::DeadRequest request) {
  replication::Node& node = parts_.replica.node();
  MENDFS_CO_TRY_VOID(check_cluster(request.cluster));
  MENDFS_CO_TRY_VOID(check_leader(parts_.store.superblock(), request.start));
  const Result<std::uint64_t> news = parts_.store.add_dead(request.dead);
  if (!news.ok()) {
    node.stop_if_store_failed(news.error());
    co_return news.error();
  }
  // Most pages have none. Nothing is lost with a page that is not synced: the deletions go only after it is.
  if (*news > 0) MENDFS_CO_TRY_VOID(co_await node.sync(UINT64_MAX));
  co_return protocol::DeadReply{*news};
}

}  // namespace mendfs::dataserver
