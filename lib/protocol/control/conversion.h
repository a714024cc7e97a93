// What the leader asks all servers before it converts a filesystem of an earlier release
// (docs/decisions/0045-conversion.md). Neither call changes anything. A server of an earlier release does not have
// these methods, which is how the leader recognises such a server.
#pragma once

#include <vector>

#include "base/release.h"
#include "block/types.h"
#include "protocol/control/control.h"

namespace mendfs::protocol {

struct DataserverConversionReply {
  /// The directory belongs to the filesystem and is converted already, so the commit point has been passed.
  bool is_converted = false;
  /// A dataserver that waits fills in only what its superblock says: its identity, and which replicas are complete.
  HeartbeatReply state;
  template <class V>
  void fields(V& v) {
    v("is_converted", is_converted);
    v("state", state);
  }
};
struct DataserverConversionRequest {
  static constexpr const char* kMethod = "node.conversion";
  using Reply = DataserverConversionReply;
  ClusterId cluster;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
  }
};

struct MetaserverConversionReply {
  Release release = own_release();
  /// The sessions that have tried to call this metaserver within the last lease.
  std::vector<SessionId> callers = {};
  template <class V>
  void fields(V& v) {
    v("release", release);
    v("callers", callers);
  }
};
struct MetaserverConversionRequest {
  static constexpr const char* kMethod = "meta.conversion";
  using Reply = MetaserverConversionReply;
  template <class V>
  void fields(V& /*v*/) {}
};

}  // namespace mendfs::protocol
