// What the metaserver sees of each dataserver, and what follows from it: what to tell it next, when it gets a term,
// when a new store takes the place of the confirmed one, which fences are enforced, which ranges are lost. Pure:
// records, replies and times in, requests and commands out. Loop thread only.
//
// A store other than the confirmed one is *provisional*. Its term is confirmed, so that it takes writes, only while
// every range it holds has a complete source elsewhere: then the confirmed store, should it come back, has an older
// term and knows that it has missed something. With no such source nothing was taken, and it comes back as if nothing
// had been: a whole cluster started in the wrong folder costs nothing. Once the provisional store is complete it
// becomes the confirmed one.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "block/holders.h"
#include "env/loop.h"
#include "metaserver/namespace/records/command.h"
#include "metaserver/namespace/records/ring_record.h"
#include "protocol/control/control.h"

namespace mendfs::metaserver {

/// The dataservers and who holds what, as the namespace has it.
struct RingState {
  ClusterRecord cluster;
  std::vector<SlotRecord> slots;
  std::shared_ptr<const HolderTable> lists;
  std::map<Slot, LeavingRecord> leaving;
  Redundancy setting = {};  // of what is made in the root directory

  /// Those that hold something, or are being given it.
  std::set<Slot> holders() const;
};

/// What is known of one dataserver.
struct SlotView {
  bool reachable = false;       // the last call was answered
  Time since{};                 // of that
  bool refuses = false;         // its machine says that nobody listens at its port
  bool is_taken_out = false;    // by node.stop
  bool is_starting = false;     // it is opening its store
  bool is_another = false;      // a dataserver runs at its address, and refuses to be this one
  bool waits_for_disk = false;  // it says so in place of an answer
  Time answered{};              // the last answer came then, or to a metaserver before this one, at the latest
  std::optional<protocol::HeartbeatReply> last;
  std::string trouble;  // why the last call failed
  /// It is reachable, or waits for a disk that does not hang yet. Only `reachable` says that `last` is still true.
  bool is_up = false;
  Time state_since{};                 // when `is_up` changed
  Time disk_wait_told = Time::min();  // when it last said that it waits for its disk
  Time late_for_disk = Time::min();   // when that last cost a call
  std::string disk_wait;              // its words for the wait

  /// By this leader, with or without an answer.
  bool was_called() const { return last || !trouble.empty(); }
};

class RingWatch {
 public:
  /// `now`: a metaserver before this one may have granted writes until this moment.
  RingWatch(std::size_t slot_count, Time now);

  std::size_t slot_count() const { return slots_.size(); }
  /// Dataservers have joined. They were granted nothing yet.
  void grow(std::size_t slot_count, Time now);
  const SlotView& view(Slot slot) const { return slots_[slot]; }

  void heard(Slot slot, protocol::HeartbeatReply reply, Time now);
  void missed(Slot slot, const Error& error, Time now);
  /// The dataserver says that it waits for its disk. That explains the calls which it misses in the next seconds.
  void heard_of_disk_wait(Slot slot, std::string sentence, Time now);

  /// The greatest fence that the slot's present store is known to enforce.
  std::uint64_t fence_known(Slot slot) const;
  /// No dataserver takes writes of this or an earlier fence's session any more.
  bool fence_enforced(std::uint64_t number, Time now) const;

  /// Fills in what follows from the ring and from the replies. The caller adds the facts about the leader.
  protocol::HeartbeatRequest heartbeat(Slot slot, const RingState& ring) const;
  /// What must be logged and synced before this slot can go on, one step at a time; nothing: all is well.
  std::optional<Command::Body> next_step(Slot slot, const RingState& ring) const;

  /// Whether it says so, and knows who holds the range now: what was complete under an earlier list may have missed
  /// something since.
  bool is_complete(Slot slot, const HolderList& list) const;
  /// The same, with the store that was confirmed: others may leave.
  bool is_source(Slot slot, const HolderList& list, const RingState& ring) const;
  /// Whether some reachable holder says that it is complete for the range.
  bool has_complete_holder(Range range, const RingState& ring) const;
  /// Every holder is there and says that none is complete.
  bool is_without_source(Range range, const RingState& ring) const;
  /// Ranges to declare lost without asking: without a source for kLostRangeWait, while another server is there with its
  /// confirmed store (so this is not a cluster started in the wrong folder). Called about every second.
  std::vector<Range> newly_lost(const RingState& ring, Time now);
  /// These were declared lost, now or by hand, and accepted to be so until one of their holders is complete again.
  void declared_lost(const std::vector<Range>& ranges);

 private:
  bool may_confirm(Slot slot, const RingState& ring) const;
  bool may_forget(Slot slot, Range range, const RingState& ring) const;

  std::vector<SlotView> slots_;
  std::map<Range, Time> sourceless_since_;
  std::set<Range> declared_;
};

}  // namespace mendfs::metaserver
