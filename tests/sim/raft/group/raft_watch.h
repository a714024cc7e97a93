// Sees all that the members of a simulated group decide, and checks after each step what the Raft paper says is always
// true (Figure 3):
//
//   Election safety       a term has one leader at most, and a majority has voted for it
//   Leader append-only    a leader never replaces or drops an entry of its log
//   Log matching          two logs with an entry of the same index and term are equal up to it
//   Leader completeness   what was committed in a term is in the logs of the leaders of all later terms
//   State machine safety  no two members apply different entries at one index
//
// and the rules that these rest on: promises are on the device before they are told; a leader commits only with an
// entry of its own term, and only what a majority has on its devices; one voter comes or goes at a time; a read sees
// all that may be known when it comes; a saved state rests on committed entries of the log on the same device.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "metaserver/raft/output.h"
#include "metaserver/raft/status.h"
#include "tests/sim/raft/group/device_record.h"
#include "tests/sim/raft/group/promises.h"

namespace mendfs::sim {

class RaftWatch {
 public:
  /// `image`: what the start finds. Its saved state has the entries up to `applied`.
  void start(const raft::MemberId& member, const DeviceImage& image, raft::Index applied);
  /// What the member has decided, before any of it is done. `image`: what is on its device. `commit`: up to here it
  /// takes the entries for committed.
  void see(const raft::MemberId& member, const DeviceImage& image, const raft::Output& output, raft::Index commit);
  /// By which members it goes.
  void see_members(const raft::MemberId& member, const std::vector<raft::MemberStatus>& members);
  /// The committed entries that a client may know of, while the leader of `term` has applied so many. It acknowledges
  /// its own entries only when it has applied them (decision 21).
  raft::Index may_be_known(raft::Term term, raft::Index applied) const;
  /// A read is answered from a state with `applied` entries. `known`: may_be_known() when it came.
  void see_read(raft::Index known, raft::Index applied);
  void fail(std::string what);

  /// The first thing that was wrong; empty: nothing.
  const std::string& failure() const { return failure_; }
  raft::Index committed() const { return committed_.size(); }

 private:
  /// Stands for an entry and all before it.
  using Chain = std::uint64_t;
  struct Log {
    raft::Term term = 0;
    raft::MemberId vote = {};
    raft::EntryId base = {};
    std::vector<raft::EntryId> ids = {};
    std::vector<raft::Configuration> configurations = {};  // by index; the first is that of the base
    raft::Index last() const { return base.index + ids.size(); }
    raft::EntryId id_at(raft::Index index) const { return index == base.index ? base : ids[index - base.index - 1]; }
    const raft::Configuration& configuration_at(raft::Index index) const;
  };
  struct Committed {
    raft::EntryId id = {};
    Chain chain = 0;
    raft::Term seen_in = 0;
  };

  void append(Log& log, const raft::Entry& entry);
  void see_store(const raft::MemberId& member, const raft::Store& store);
  void see_message(const raft::Message& message, const DeviceImage& image);
  void see_commit(const raft::MemberId& member, const DeviceImage& image, raft::Index commit,
                  const raft::Configuration& before);
  void see_apply(const raft::MemberId& member, const raft::Apply& apply);
  void check_completeness(const raft::MemberId& leader, raft::Term term);
  void check_commitment(const raft::MemberId& leader, const DeviceImage& image, raft::Index last,
                        const raft::Configuration& before);
  void check_change(const Log& log);

  std::map<raft::MemberId, Log> logs_;
  std::map<raft::EntryId, Chain> chains_ = {{{}, 0}};
  std::map<raft::Term, raft::MemberId> leaders_;
  Promises promises_;
  std::vector<Committed> committed_;                           // by index - 1
  std::map<raft::Index, raft::Configuration> configurations_;  // committed ones
  bool has_new_members_ = false;                               // in the output that is being seen
  std::string failure_;
};

}  // namespace mendfs::sim
