// The heartbeat of a metaserver that has nothing new to say. Its size does not depend on the cluster's.
#pragma once

#include <cstdint>

#include "block/types.h"
#include "protocol/control/control.h"

namespace mendfs::protocol {

/// Stands for the last HeartbeatRequest, with these fields in place of its own. It counts only if the caller has heard
/// the dataserver's last reply: else the two may not mean the same request. After any refusal a whole one follows.
struct ShortHeartbeatRequest {
  static constexpr const char* kMethod = "node.short_heartbeat";
  using Reply = HeartbeatReply;
  Uuid start;
  std::uint64_t durable_index = 0;
  InodeNumber inode_high = 0;
  Uuid heard_start;
  std::int64_t heard_clock = 0;
  template <class V>
  void fields(V& v) {
    v("start", start);
    v("durable_index", durable_index);
    v("inode_high", inode_high);
    v("heard_start", heard_start);
    v("heard_clock", heard_clock);
  }
};

}  // namespace mendfs::protocol
