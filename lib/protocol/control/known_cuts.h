// What a metaserver asks dataservers whose metadata is older than their data (metaserver/recovery/newer_data.h). Else
// as control.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "protocol/block/ring_data.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

/// Of those files that were ever cut or deleted, as far as this dataserver has heard.
struct KnownCutsReply {
  std::vector<CutRecord> records;
  std::vector<InodeNumber> dead = {};  // of these, those whose inodes are gone too (census.h)
  template <class V>
  void fields(V& v) {
    v("records", records);
    v("dead", dead);
  }
};
/// Changes nothing that is stored.
struct KnownCutsRequest {
  static constexpr const char* kMethod = "node.known_cuts";
  static constexpr std::size_t kCountMax = 1024;
  using Reply = KnownCutsReply;
  ClusterId cluster;
  std::vector<InodeNumber> inodes;  // kCountMax at most
  /// A restore asks. It relies on the answer, which may come before any heartbeat: see FileRef::epoch.
  std::uint64_t restore_epoch = 0;
  Uuid start = {};  // of the metaserver that restores
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("inodes", inodes);
    v.since(18, "restore_epoch", restore_epoch);
    v.since(18, "start", start);
  }
};

}  // namespace mendfs::protocol
