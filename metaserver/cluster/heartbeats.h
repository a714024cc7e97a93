// Calls each dataserver every second (protocol/control/control.h), records the answer in the ClusterMap, and logs what
// the dataserver waits for: its term, or that its store is confirmed. Loop thread only.
//
// What a heartbeat says, and what follows from its reply, depends on the metadata and on the replies of all
// dataservers, but not on their counters or on the time. While none of that changes, a short heartbeat repeats the last
// one, and nobody is woken. So an idle dataserver costs the same in a cluster of any size.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "env/future.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/cluster/slot_calls.h"
#include "metaserver/cluster/stale_metadata.h"

namespace mendfs::metaserver {

class Heartbeats {
 public:
  Heartbeats(Leading& leading, SlotCalls& calls, StaleMetadata& stale)
      : leading_(leading), calls_(calls), stale_(stale), poke_(leading.loop) {}

  /// `win_over` is called when a dataserver obeys another start of a metaserver. It returns whether the dataserver
  /// obeys this one afterwards.
  void on_disobeyed(std::function<Task<bool>(Slot)> win_over) { win_over_ = std::move(win_over); }
  /// Begins to call the dataservers. Without a cluster it does nothing, and is called again once that is made.
  Result<void> start();

  /// Calls all dataservers at once, because there is something new to tell.
  void call_all_now();
  /// Calls all dataservers at once, but at a limited rate. Use it when a mount finds a dataserver gone.
  void look_now();
  /// The dataservers that have joined since the last ClusterMap::state() are called from now on.
  void call_new_servers();
  /// Tells a dataserver that it has left for good, since it may not know.
  void tell_left(Slot slot, std::string address) { scope_.spawn(say_goodbye(slot, std::move(address))); }
  /// Stops calling these dataservers. They may answer reads until they have not been called for a while
  /// (holder_plan.h).
  void do_not_call(std::set<Slot> slots) { not_called_ = std::move(slots); }
  /// Returns false until the dataservers have accepted this metaserver.
  bool have_begun() const { return called_count_ > 0; }

 private:
  /// The basis is all that heartbeats depend on.
  struct Basis {
    std::uint64_t cluster_version = 0;
    std::uint64_t news = 0;
    std::string metaservers;
    bool operator==(const Basis&) const = default;
  };

  Basis basis();
  Task<void> keep_calling(Slot slot);
  Task<bool> call_once(Slot slot);
  Task<bool> call_short(Slot slot);
  bool record_reply(Slot slot, protocol::HeartbeatReply reply);
  void record_silence(Slot slot, const Error& error);
  Task<void> say_goodbye(Slot slot, std::string address);
  Time next_call(Slot slot, Time last) const;
  Result<protocol::HeartbeatRequest> make_heartbeat(Slot slot);
  Task<bool> handle_heartbeat(Slot slot, const protocol::HeartbeatRequest* request, Basis made_on);

  Leading& leading_;
  SlotCalls& calls_;
  StaleMetadata& stale_;
  std::function<Task<bool>(Slot)> win_over_;
  std::set<Slot> not_called_;
  std::uint64_t news_ = 0;         // counts what the namespace does not: replies that differ, and silence
  std::map<Slot, Basis> settled_;  // the last heartbeat was made on this, and left nothing to do
  Time looked_at_{};
  Slot called_count_ = 0;  // dataservers for which keep_calling() runs
  Signal poke_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
