// Which start of which metaserver the dataservers of a ring obey.
//
// Somebody may start a metaserver from a copy of its directory while the real one runs: to try a backup, or because an
// old machine boots again. So each start has an identity of its own. It asks the dataservers to obey it before it
// changes, fences or grants anything, and it must know the start that they have obeyed until then.
//
// A group of metaservers that has lost its majority can be given up for a new one ("mend meta recover"). More than half
// of the dataservers refuse it first, for good. Each leader asks at least half of them, so it learns of all refused
// groups, and tells the other dataservers.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/meta_reply.h"

namespace mendfs::protocol {

struct Leader {
  std::uint64_t epoch = 0;
  Uuid start = {};           // random, of this start; zero: nobody
  std::string address = {};  // where it can be called
  std::string place = {};    // the machine and the directory it runs in: no two processes of one place live at a time
  Uuid group = {};           // of metaservers; zero: an earlier version did not say
  bool operator==(const Leader&) const = default;
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("start", start);
    v("address", address);
    v("place", place);
    v.since(17, "group", group);
  }
};

/// Of a slot: the store that the metaserver has confirmed last.
struct ConfirmedStore {
  Generation generation;
  std::uint64_t term = 0;
  bool operator==(const ConfirmedStore&) const = default;
  template <class V>
  void fields(V& v) {
    v("generation", generation);
    v("term", term);
  }
};

/// How a dataserver answers a start that wants to lead.
struct LeadReply {
  bool is_obeyed = false;   // the caller, from now on
  Leader leader = {};       // whom it obeys; nobody if it is blank
  bool is_calling = false;  // the leader called lately, and is not in the caller's place: it may be alive
  // The highest that it was ever told: metadata behind these is an old backup.
  std::uint64_t durable_index = 0;
  InodeNumber inode_high = 0;
  std::uint64_t term = 0;
  std::uint64_t fence = 0;
  std::vector<Uuid> refused_groups = {};
  Level level = 0;
  template <class V>
  void fields(V& v) {
    v("is_obeyed", is_obeyed);
    v("leader", leader);
    v("is_calling", is_calling);
    v("durable_index", durable_index);
    v("inode_high", inode_high);
    v("term", term);
    v("fence", fence);
    v.since(17, "refused_groups", refused_groups);
    v.since(17, "level", level);
  }
};

/// "Obey me, if the last one you obeyed is `previous`." Answered when that survives a power cut. With `previous` zero
/// it is a question: only who obeys nobody yet, or the caller already, says yes. The leader asks again whenever it has
/// news that a later one will need from the dataservers.
struct LeadRequest {
  static constexpr const char* kMethod = "node.lead";
  using Reply = LeadReply;
  ClusterId cluster = {};
  Leader caller = {};
  Uuid previous = {};
  /// By a majority of several metaservers, so the leader before it can change nothing any more, even if it is alive.
  bool is_elected = false;
  std::vector<Uuid> refused_groups = {};    // as far as the caller knows
  std::vector<ConfirmedStore> stores = {};  // of all slots; none until the caller leads
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("caller", caller);
    v("previous", previous);
    v("is_elected", is_elected);
    v.since(17, "stores", stores);
    v.since(17, "refused_groups", refused_groups);
  }
};

struct RefuseGroupReply {
  template <class V>
  void fields(V& /*v*/) {}
};
/// "Never obey this group again, nor the one that you obey now." Answered when that survives a power cut. Busy: the
/// dataserver hears a leader, and nothing has changed.
struct RefuseGroupRequest {
  static constexpr const char* kMethod = "node.refuse_group";
  using Reply = RefuseGroupReply;
  ClusterId cluster = {};
  Uuid group = {};
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("group", group);
  }
};

}  // namespace mendfs::protocol
