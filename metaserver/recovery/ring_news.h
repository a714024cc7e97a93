// What dataservers know better than metadata that is older than their data: who they are and who holds what. Pure:
// their answers in, a command out.
//
// Nobody needs to know in which order metaservers have told them. Lists have numbers, and so have the terms of each
// slot. A dataserver that answers is where it answers. One that has left for good never comes back.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "metaserver/cluster/ring_watch.h"
#include "metaserver/namespace/records/server_commands.h"
#include "protocol/control/known_ring.h"

namespace mendfs::metaserver {

struct RingAnswer {
  std::string address;            // at which it was asked
  protocol::KnownRingReply ring;  // empty if the dataserver belongs to nobody yet
};

struct NewerRing {
  TakeRing news;
  bool is_news = false;    // else there is nothing to log
  std::set<Slot> holders;  // with the news
  std::set<Slot> silent;   // of these: they have not answered
  std::set<Slot> present;  // have answered, with a store of their own
};

NewerRing find_newer_ring(const RingState& ring, const std::vector<RingAnswer>& answers);

}  // namespace mendfs::metaserver
