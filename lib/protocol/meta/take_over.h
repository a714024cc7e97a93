// What the new worker of a mount tells the metaserver (docs/decisions/0040-keeper-and-worker.md). As meta.h.
#pragma once

#include "protocol/meta/meta.h"

namespace mendfs::protocol {

/// The caller goes on with the mount that had the session `before`. After an upgrade that is its own session. Any other
/// one belongs to a worker that has died: it is fenced now, and the answer comes when it can write no more.
/// Idempotent.
struct TakeOverRequest {
  static constexpr const char* kMethod = "fs.take_over";
  static constexpr bool kMayChange = false;
  using Reply = Nothing;
  CallHeader call;
  SessionId before;
  template <class V>
  void fields(V& v) {
    v("call", call);
    v("before", before);
  }
};

}  // namespace mendfs::protocol
