// Remembers the whole heartbeat that a short heartbeat stands for (protocol/control/short_heartbeat.h). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "protocol/control/control.h"
#include "protocol/control/short_heartbeat.h"

namespace mendfs::dataserver {

class LastHeartbeat {
 public:
  /// Call it when a whole heartbeat arrives, because handling that may fail half way.
  void clear() { request_.reset(); }
  /// Remembers a whole heartbeat that was handled, and its reply.
  void keep(protocol::HeartbeatRequest request, const protocol::HeartbeatReply& reply) {
    // The metaserver names a reply by its clock. A late heartbeat must not pass for the one before it.
    if (reply.clock != clock_) request_ = std::move(request);
    start_id_ = reply.start_id;
    clock_ = reply.clock;
  }

  /// Returns the whole request that `brief` stands for, or nullptr if there is none. Call answered() afterwards.
  const protocol::HeartbeatRequest* expand(const protocol::ShortHeartbeatRequest& brief) {
    if (!request_ || brief.start != request_->start || brief.heard_start != start_id_ || brief.heard_clock != clock_)
      return nullptr;
    request_->durable_index = brief.durable_index;
    request_->inode_high = brief.inode_high;
    request_->heard_start = brief.heard_start;
    request_->heard_clock = brief.heard_clock;
    return &*request_;
  }
  void answered(const protocol::HeartbeatReply& reply) { clock_ = reply.clock; }

 private:
  std::optional<protocol::HeartbeatRequest> request_;
  Uuid start_id_;                      // of this process
  std::optional<std::int64_t> clock_;  // of the last reply
};

}  // namespace mendfs::dataserver
