// What a metaserver asks before it relies on a sealed layer never changing again. The rules of control.h apply.
#pragma once

#include <cstdint>
#include <vector>

#include "block/types.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

struct SettleRingReply {
  std::vector<Range> ranges;  // of which this dataserver is the primary
  template <class V>
  void fields(V& v) {
    v("ranges", ranges);
  }
};

/// Answered when every write that any holder had taken before the call is on all holders and survives a power cut, in
/// the ranges of the ring of which this dataserver is the primary. That includes direct writes that have reached only
/// one holder. After Unavailable, ask again later.
struct SettleRingRequest {
  static constexpr const char* kMethod = "node.settle";
  using Reply = SettleRingReply;
  ClusterId cluster;
  Layout layout;
  std::uint64_t lists = 0;  // as FileRef::lists
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("layout", layout);
    v("lists", lists);
  }
};

}  // namespace mendfs::protocol
