// Which holder keeps a range's writes waiting for its disk, while the other holders' disks are quick. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "metaserver/placement/ring_look.h"

namespace mendfs::metaserver {

class SlowDisks {
 public:
  /// Call it before each round of decisions.
  void note(const RingLook& look);
  /// The holder that the list has been better off without for half a minute. All copies but one stay, and are complete.
  std::optional<Slot> leaver(Range range, Time now) const;

 private:
  /// What a dataserver's heartbeats say of the work of its disk.
  struct Work {
    Time counted_at{};
    std::uint64_t stored_bytes = 0;
    std::uint64_t dead_bytes = 0;
    std::uint64_t log_synced = 0;
    Time busy_until{};    // it has written much
    Time active_until{};  // it has synced something, so its disk's time is known
  };
  struct Suspect {
    Slot slot = 0;
    Time since{};
  };

  static void note_work(const protocol::HeartbeatReply& reply, Time now, Work& work);
  bool is_slow(const RingLook& look, Slot slot) const;
  bool is_quick(const RingLook& look, Slot slot) const;
  std::optional<Slot> suspect_of(const RingLook& look, const HolderList& list) const;

  std::vector<Work> work_;  // by slot
  std::map<Range, Suspect> suspects_;
};

}  // namespace mendfs::metaserver
