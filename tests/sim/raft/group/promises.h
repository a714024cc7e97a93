// What the members of a simulated group have promised each other: votes, and entries on their devices. Each promise is
// on the device before it is told, and what a leader does rests on those of a majority.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "metaserver/raft/message.h"
#include "tests/sim/raft/group/device_record.h"

namespace mendfs::sim {

class Promises {
 public:
  /// Returns what is wrong with the message; empty: nothing. `image`: what its sender has on the device.
  std::string see(const raft::Message& message, const DeviceImage& image);

  /// Whether the member has told the leader of that term that it has the entries up to `index`.
  bool has_stored(raft::Index index, const raft::MemberId& member, raft::Term term) const;
  /// Whether a majority has voted for `leader`, whose device has `image`.
  bool have_elected(const raft::MemberId& leader, raft::Term term, const raft::Configuration& configuration,
                    const DeviceImage& image) const;
  /// Whether a majority has the entries up to `index` of the leader's log.
  bool have_stored(raft::Index index, const raft::MemberId& leader, raft::Term term,
                   const raft::Configuration& configuration, const DeviceImage& image) const;

 private:
  using Member = std::pair<raft::Term, raft::MemberId>;
  std::map<Member, raft::MemberId> votes_;
  std::map<Member, raft::Index> stored_;
};

}  // namespace mendfs::sim
