// What a metaserver asks dataservers whose metadata is older than their data: who holds what. Else as control.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "block/holders.h"
#include "protocol/control/control.h"
#include "protocol/control/leader.h"

namespace mendfs::protocol {

/// As the last metaserver has told this dataserver. All is empty if it belongs to nobody yet.
struct KnownRingReply {
  Leader leader;
  std::uint64_t durable_index = 0;
  std::vector<std::string> addresses;       // of all slots
  std::vector<HolderList> lists;            // of all ranges
  std::vector<LostRange> lost;              // as declared
  Slot slot = 0;                            // this dataserver's
  Generation confirmed_generation;          // of the slot's store; zero: an earlier version did not note it
  std::uint64_t confirmed_term = 0;         // of the slot
  std::vector<ConfirmedStore> stores = {};  // of all slots
  bool hears_leader = false;                // one has called lately, or this process is too young to know
  Level level = 0;                          // the filesystem's
  template <class V>
  void fields(V& v) {
    v("leader", leader);
    v("durable_index", durable_index);
    v("addresses", addresses);
    v("lists", lists);
    v("lost", lost);
    v("slot", slot);
    v("confirmed_generation", confirmed_generation);
    v("confirmed_term", confirmed_term);
    v.since(17, "stores", stores);
    v.since(17, "hears_leader", hears_leader);
    v.since(17, "level", level);
  }
};
/// Changes nothing.
struct KnownRingRequest {
  static constexpr const char* kMethod = "node.known_ring";
  using Reply = KnownRingReply;
  ClusterId cluster;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
  }
};

}  // namespace mendfs::protocol
