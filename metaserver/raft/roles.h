// What a member knows only as long as it is a follower, a candidate or a leader. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "env/loop.h"
#include "metaserver/raft/types.h"

namespace mendfs::raft {

struct Follower {
  MemberId leader = {};    // zero: unknown
  Index matched = 0;       // up to here the log is known to be equal to the leader's
  std::int64_t stamp = 0;  // the leader's last
  struct Incoming {
    EntryId last = {};
    std::uint64_t received = 0;
    std::uint64_t store = 0;  // of the last piece
  };
  std::optional<Incoming> snapshot = {};
};

struct Candidate {
  std::map<MemberId, bool> trial = {};  // what the members have answered
  std::map<MemberId, bool> votes = {};  // in the present term, if it has asked for any
  Time begun = {};                      // when it made that term
};

/// What the leader knows of another member.
struct Progress {
  Index match = 0;                   // up to here the member's device has the leader's log
  Index next = 1;                    // the next entry to send
  bool is_matched = false;           // it has the entry before `next`; else that is asked first
  std::deque<Index> in_flight = {};  // the last entry of each unanswered message
  bool is_reading = false;           // waits for entries from the disk
  Time asked = Time::min();          // when it was last told that the leader lives
  Time answered = Time::min();       // stamp of the latest message that it has answered

  struct Outgoing {
    SnapshotMark mark = {};
    std::uint64_t offset = 0;
    Time asked = {};
  };
  std::optional<Outgoing> snapshot = {};

  /// A learner has caught up when it takes less than a moment to get what there was at its beginning.
  Index goal = 0;
  Time goal_set = {};
};

struct Leader {
  Index start = 0;  // its first entry
  Time since = {};
  std::map<MemberId, Progress> members = {};  // all others

  struct Read {
    std::uint64_t id = 0;
    Time stamp = {};
    Index index = 0;  // what was committed when it came
    bool may_use_lease = true;
  };
  std::deque<Read> reads = {};  // wait for proof that it leads, and for the state
  Time reads_asked = Time::min();

  struct Successor {
    MemberId id = {};
    Time until = {};
    bool is_asked = false;
  };
  std::optional<Successor> successor = {};
  bool has_asked_successor = false;  // ever: such a candidate is elected without regard to this leader
};

}  // namespace mendfs::raft
