// A dataserver as the metaserver sees it: keeps what it is told, answers what a test wants.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "block/holders.h"
#include "dataserver/service/last_heartbeat.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/conversion.h"
#include "protocol/control/known_cuts.h"
#include "protocol/control/known_ring.h"
#include "protocol/control/leader.h"
#include "protocol/control/rescue.h"
#include "rpc/method_table.h"
#include "tests/sim/world/world.h"

namespace mendfs::metaserver {

/// What a dataserver's disk keeps.
struct FakeStore {
  protocol::NodeIdentity identity;
  std::uint64_t term = 0;
  std::uint64_t fence = 0;
  std::uint64_t durable_index = 0;
  InodeNumber inode_high = 0;
  bool complete = false;
  std::vector<protocol::CutRecord> cuts;
  protocol::Leader leader;
  HolderTable lists;
  std::vector<std::string> addresses;
  Generation confirmed_generation;  // of the slot, as told
  std::uint64_t confirmed_term = 0;
};

class FakeDataserver : public ConnectionHandler {
 public:
  FakeDataserver(Env& env, Address address, std::shared_ptr<FakeStore> store) : store_(std::move(store)), env_(env) {
    if (store_->identity.generation.is_zero()) store_->identity.generation = {env.random.next(), 1};
    start_id_ = {env.random.next(), 2};
    disk_id = start_id_.high;
    add<protocol::ReserveRequest>([this](const protocol::ReserveRequest& request) { return reserve(request); });
    add<protocol::HeartbeatRequest>([this](const protocol::HeartbeatRequest& request) { return whole(request); });
    add<protocol::ShortHeartbeatRequest>(
        [this](const protocol::ShortHeartbeatRequest& request) { return repeat(request); });
    add<protocol::LeadRequest>([this](const protocol::LeadRequest& request) { return lead(request); });
    add<protocol::CutsRequest>([this](const protocol::CutsRequest& request) { return record(request); });
    add<protocol::ExtentsRequest>([this](const protocol::ExtentsRequest& request) { return extents_of(request); });
    add<protocol::KnownCutsRequest>([this](const protocol::KnownCutsRequest& request) { return known(request); });
    add<protocol::KnownRingRequest>([this](const protocol::KnownRingRequest& request) { return known_ring(request); });
    add<protocol::ListRescueRequest>(
        [](const protocol::ListRescueRequest&) -> Result<protocol::RescueCopies> { return protocol::RescueCopies{}; });
    add<protocol::DataserverConversionRequest>(
        [this](const protocol::DataserverConversionRequest&) { return conversion(); });
    listener_ = std::move(*env.network.listen(address, *this));
  }

  Task<HttpReply> on_request(HttpRequest request) override {
    HttpReply reply;
    reply.body = co_await methods_.answer(std::move(request.body));
    co_return reply;
  }
  Task<void> on_stream(std::shared_ptr<FrameStream>) override { co_return; }

  // What a test looks at and sets.
  std::uint64_t term_confirmed = 0;
  std::size_t heartbeats = 0;
  std::size_t whole_heartbeats = 0;
  std::size_t cut_calls = 0;
  bool no_source = false;
  std::uint64_t free_bytes = 600;  // of 1000
  std::uint64_t disk_id = 0;
  bool refuses_completion = false;
  bool has_left = false;  // it was told so
  bool is_leader_calling = false;
  std::map<InodeNumber, std::uint64_t> extents;
  std::vector<protocol::LostRange> lost;
  std::vector<protocol::Fence> fences;
  Time last_grant{};
  FakeStore& store() { return *store_; }

 private:
  template <class Request, class Handler>
  void add(Handler handler) {
    methods_.add_packed(Request::kMethod, "", [handler](std::string packed) -> Task<std::string> {
      return answer<Request>(handler, std::move(packed));
    });
  }
  template <class Request, class Handler>
  static Task<std::string> answer(Handler handler, std::string packed) {
    Result<Request> request = unpack<Request>(packed);
    Result<typename Request::Reply> reply = Error{ErrorCode::Malformed, "not a request"};
    if (request.ok()) reply = handler(*request);
    co_return protocol::pack_control_reply(reply);
  }

  Result<protocol::ReserveReply> reserve(const protocol::ReserveRequest& request) {
    MENDFS_TRY_VOID(check_release("this dataserver", store_->identity.release, request.level));
    if (reserved_for_.is_zero()) reserved_for_ = request.cluster;
    if (reserved_for_ != request.cluster) return Error{ErrorCode::Refused, "kept for another metaserver"};
    return protocol::ReserveReply{store_->identity, start_id_};
  }

  Result<protocol::DataserverConversionReply> conversion() const {
    protocol::DataserverConversionReply reply;
    reply.state.identity = store_->identity;
    return reply;
  }

  Result<protocol::HeartbeatReply> whole(const protocol::HeartbeatRequest& request) {
    ++whole_heartbeats;
    last_heartbeat_.clear();
    MENDFS_TRY(protocol::HeartbeatReply reply, heartbeat(request));
    last_heartbeat_.keep(request, reply);
    return reply;
  }

  Result<protocol::HeartbeatReply> repeat(const protocol::ShortHeartbeatRequest& request) {
    const protocol::HeartbeatRequest* last = last_heartbeat_.expand(request);
    if (last == nullptr) return Error{ErrorCode::Refused, "a whole heartbeat first"};
    MENDFS_TRY(protocol::HeartbeatReply reply, heartbeat(*last));
    last_heartbeat_.answered(reply);
    return reply;
  }

  Result<protocol::HeartbeatReply> heartbeat(const protocol::HeartbeatRequest& request) {
    ++heartbeats;
    protocol::NodeIdentity& identity = store_->identity;
    if (!identity.blank && identity.cluster != request.cluster) return Error{ErrorCode::Refused, "another cluster"};
    if (identity.index == protocol::kAnySlot) identity.index = request.slot;
    if (identity.index != request.slot) return Error{ErrorCode::Refused, "another slot"};
    protocol::Leader& leader = store_->leader;
    if (!leader.start.is_zero() && leader.start != request.start) return Error{ErrorCode::Stale, "another leads"};
    leader = {request.epoch, request.start, request.metaserver, request.place};
    if (identity.blank) store_->complete = request.complete_at_birth;
    // Else they are what another process lacked.
    if (request.heard_start == start_id_)
      for (const HolderList& list : request.lists) store_->lists.update(list);
    identity.blank = false;
    has_left = request.addresses[request.slot].empty();
    store_->addresses = request.addresses;
    store_->confirmed_generation = request.confirmed_generation;
    store_->confirmed_term = request.confirmed_term;
    identity.cluster = request.cluster;
    identity.ring = request.ring;
    if (request.term_for == start_id_) {
      store_->term = request.term_granted;
      if (request.term_confirmed) term_confirmed = request.term_granted;
    }
    if (request.heard_start == start_id_) last_grant = Time{request.heard_clock};
    for (const protocol::Fence& fence : request.fences) {
      store_->fence = std::max(store_->fence, fence.number);
      fences.push_back(fence);
    }
    store_->durable_index = std::max(store_->durable_index, request.durable_index);
    store_->inode_high = std::max(store_->inode_high, request.inode_high);
    lost = request.lost;
    if (!lost.empty()) store_->complete = true;
    protocol::HeartbeatReply reply;
    reply.identity = identity;
    reply.start_id = start_id_;
    reply.clock = env_.loop.now().count();
    reply.term_synced = request.term_for == start_id_ ? store_->term : 0;
    reply.fence_synced = store_->fence;
    reply.lists_synced = store_->lists.newest();
    reply.total_bytes = 1000;
    reply.free_bytes = free_bytes;
    reply.disk_id = disk_id;
    reply.durable_index = store_->durable_index;
    reply.inode_high = store_->inode_high;
    for (const Range range : store_->lists.ranges_of(request.slot)) {
      reply.ranges.push_back({.range = range,
                              .complete = store_->complete && !refuses_completion,
                              .blocks_left = 0,
                              .blocks_per_second = 0,
                              .no_source = no_source,
                              .list = store_->lists.find(range)->number});
    }
    return reply;
  }

  Result<protocol::LeadReply> lead(const protocol::LeadRequest& request) {
    protocol::Leader& leader = store_->leader;
    protocol::LeadReply reply;
    reply.is_calling = is_leader_calling;
    const bool is_known = leader.start == request.previous || leader.start == request.caller.start;
    reply.is_obeyed = !is_leader_calling && (leader.start.is_zero() || is_known);
    if (reply.is_obeyed) leader = request.caller;
    reply.leader = leader;
    reply.durable_index = store_->durable_index;
    reply.inode_high = store_->inode_high;
    reply.term = store_->term;
    reply.fence = store_->fence;
    return reply;
  }

  Result<protocol::CutsReply> record(const protocol::CutsRequest& request) {
    ++cut_calls;
    store_->cuts.insert(store_->cuts.end(), request.records.begin(), request.records.end());
    return protocol::CutsReply{start_id_};
  }

  Result<protocol::KnownCutsReply> known(const protocol::KnownCutsRequest& request) {
    protocol::KnownCutsReply reply;
    for (const protocol::CutRecord& record : store_->cuts)
      if (std::find(request.inodes.begin(), request.inodes.end(), record.inode) != request.inodes.end())
        reply.records.push_back(record);
    return reply;
  }

  Result<protocol::KnownRingReply> known_ring(const protocol::KnownRingRequest& request) {
    protocol::KnownRingReply reply;
    if (store_->identity.blank) return reply;
    if (store_->identity.cluster != request.cluster) return Error{ErrorCode::Refused, "another cluster"};
    reply.leader = store_->leader;
    reply.durable_index = store_->durable_index;
    reply.addresses = store_->addresses;
    reply.lists = store_->lists.all();
    reply.lost = lost;
    reply.slot = store_->identity.index;
    reply.confirmed_generation = store_->confirmed_generation;
    reply.confirmed_term = store_->confirmed_term;
    return reply;
  }

  Result<protocol::ExtentsReply> extents_of(const protocol::ExtentsRequest& request) {
    protocol::ExtentsReply reply;
    for (const protocol::FileRef& file : request.files) reply.sizes.push_back(extents[file.inode]);
    reply.gaps.assign(request.known_sizes.size(), UINT64_MAX);
    return reply;
  }

  std::shared_ptr<FakeStore> store_;
  Env& env_;
  Uuid start_id_;
  ClusterId reserved_for_;
  dataserver::LastHeartbeat last_heartbeat_;
  rpc::MethodTable methods_;
  std::unique_ptr<Listener> listener_;
};

}  // namespace mendfs::metaserver
