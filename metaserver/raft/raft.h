// One member of a group that agrees on a log with the Raft algorithm: an election makes one member the leader, it gives
// commands their places in the log, and what a majority has on its devices is committed and never lost.
//
// It only decides. It has no clock, disk or network; the driver brings it events and does what take() returns:
//
//   raft.pass_time(loop.now());       first, always
//   raft.receive(message);            or stored(), propose(), read(), ...: any events, or none
//   Output todo = raft.take();        at once; nothing but the order of the stores matters
//   wake up at raft.next_time()       or at the next event
//
// Messages that rest on a store leave only when it is done, so the driver need not hold any back.
// Pure; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/error.h"
#include "env/loop.h"
#include "env/random.h"
#include "metaserver/raft/entry_log.h"
#include "metaserver/raft/message.h"
#include "metaserver/raft/output.h"
#include "metaserver/raft/roles.h"
#include "metaserver/raft/status.h"
#include "metaserver/raft/stores.h"
#include "metaserver/raft/types.h"

namespace mendfs::raft {

struct Options {
  MemberId self = {};
  Duration heartbeat = std::chrono::milliseconds(50);
  /// A leader is given up after so long, and steps down if it hears no majority for so long.
  Duration silence = std::chrono::milliseconds(400);
  /// Members wait for up to so much longer, each as chance wills: most elections have one candidate.
  Duration spread = std::chrono::milliseconds(300);
  /// The leader answers reads for so long since a majority has heard it. The difference to `silence` is what clocks may
  /// go wrong in that time: a quarter. Zero: it asks a majority for each read.
  Duration lease = std::chrono::milliseconds(300);
  std::size_t message_size_max = 1u << 20;  // of entries, unless one is larger
  std::size_t memory_size_max = 16u << 20;  // of entries that others may still need
  /// More entries are given out with the next take(): a member that applies too many at once seems dead.
  std::size_t apply_size_max = 256u << 10;
  /// A follower lets entries come together for so long: applied at once, they need less of a core than one by one.
  Duration apply_delay = std::chrono::milliseconds(10);
};

/// How a leader makes sure that it still leads before a read is answered.
enum class Proof {
  Lease,     // a majority has answered it a moment ago
  Majority,  // a majority answers it after the read has come
};

class Raft {
 public:
  /// What the device has. All of it survives a power cut.
  struct Restored {
    HardState state = {};
    EntryLog log = EntryLog();  // with the bytes of all entries after `applied`
    Index applied = 0;          // the state machine has these; all of them are committed
  };
  /// `random` outlives it.
  Raft(Options options, Restored restored, Random& random, Time now);

  // Events.
  void pass_time(Time now) { now_ = std::max(now_, now); }
  void receive(Message message);
  /// Store `number` and all before it are done.
  void stored(std::uint64_t number);
  /// Answers EntriesWanted. What is out of date is ignored.
  void entries_read(const MemberId& member, Index first, std::vector<Entry> entries);
  /// Answers PieceWanted, from a snapshot of the state machine that covers the entries up to `index`.
  struct SnapshotPiece {
    Index index = 0;
    std::uint64_t offset = 0;
    std::string bytes = {};
    bool is_last = false;
  };
  void piece_read(const MemberId& member, SnapshotPiece piece);
  /// The log on the disk begins after `through`. Requires: the state machine on the device has these entries, and the
  /// next start finds mark_at(through).
  void trimmed(Index through) { log_.trim(through); }

  // Requests. Unavailable: another member leads, or nobody; nothing has happened.
  /// Returns the index of the first command. The commands are done when they come back in Output::apply, in the same
  /// term; if Output::standing changes before, their outcome is unknown.
  Result<Index> propose(std::vector<std::string> commands);
  /// Output::reads gives `id` back when the state may be read.
  Result<void> read(std::uint64_t id, Proof proof = Proof::Lease);
  /// A blank directory becomes a learner, and votes once it has caught up. If its address is that of another member, it
  /// takes that one's place. Busy: another change is under way. Refused: the group would lose its majority.
  Result<void> add_member(const MemberId& id, std::string address);
  Result<void> remove_member(const MemberId& id);
  /// The member is called at another address from now on.
  Result<void> move_member(const MemberId& id, std::string address);
  /// The member is to lead. Until it does, or has had its chance, proposals are Unavailable.
  Result<void> transfer_to(const MemberId& id);

  Output take();
  /// When take() has something to do if nothing happens before.
  Time next_time() const;

  /// The first entry that a member which answers still needs from this one's log; last + 1 when there is none.
  Index needed_from() const;
  /// What a snapshot covers that has all entries up to `index`. Requires: it is in the log, or just before its first.
  SnapshotMark mark_at(Index index) const { return {log_.id_at(index).value(), log_.configuration_at(index)}; }
  Status status() const;
  EntryId last() const { return log_.last(); }
  /// The device has all entries up to this one as the log has them. Behind it, it may still have those of an old
  /// leader.
  Index stored_through() const { return stores_.entries(); }
  /// The newest, committed or not.
  const Configuration& configuration() const { return log_.configuration(); }

 private:
  std::string why_no_leader(const std::vector<MemberStatus>& members) const;

  // Terms and messages: raft.cpp.
  void follow(Term term);
  void save_state();
  void note_acknowledged();
  void replace_from(Index first, std::vector<Entry> entries);
  bool is_alone() const;
  void send(const MemberId& to, Message::Body body, std::optional<Term> term = {});
  void apply_committed();
  bool is_for_this_member(const Message& message);
  bool is_of_this_term(const Message& message);

  // Elections: election.cpp.
  bool may_lead() const;
  bool hears_leader() const;
  void await_leader();
  void await_answers(Duration disk);
  void await_election();
  void start_trial();
  void campaign(bool is_asked_to_lead);
  void lead_if_elected();
  void on(const Message& message, const VoteRequest& request);
  void on(const Message& message, const VoteReply& reply);
  void on(const Message& message, const TakeOver& request);
  void on(const Message& /*message*/, const LaterTerm& /*reply*/) {}
  void on(const Message& /*message*/, const OtherDirectory& /*reply*/) {}

  // A follower's log: following.cpp.
  Follower* heed(const MemberId& leader);
  void acknowledge(const Follower& follower);
  void acknowledge_piece(const Follower& follower);
  void on(const Message& message, AppendRequest& request);
  void on(const Message& message, PieceRequest& request);

  // The leader and the others' logs: leading.cpp.
  void lead();
  Time heard_by_majority(const Leader& leader) const;
  void confirm_reads(Leader& leader);
  void replicate(Leader& leader);
  bool send_next(const MemberId& id, Progress& progress);
  void send_entries(const MemberId& id, Progress& progress, std::vector<Entry> entries);
  void want_piece(const MemberId& id, Progress& progress);
  Time next_stamp() { return last_stamp_ = std::max(now_, last_stamp_ + Duration(1)); }
  Progress* answered(const Message& message, std::int64_t stamp);
  void on(const Message& message, const AppendReply& reply);
  void on(const Message& message, const PieceReply& reply);

  // Requests of the driver, and members: requests.cpp.
  bool is_ready(const Leader& leader) const { return leader.start <= commit_; }
  Result<Leader*> serving_leader();
  void hand_over(Leader& leader);
  void promote_learner(Leader& leader);
  Result<void> change_members(std::vector<Member> members);

  Options options_;
  Random& random_;
  HardState state_;
  EntryLog log_;
  Stores stores_;
  Index commit_;
  Index applied_;  // given out for it
  Time apply_at_ = Time::max();
  std::variant<Follower, Candidate, Leader> role_;

  Time now_;
  Time last_stamp_ = {};
  Time election_at_ = {};
  Time heard_leader_;  // or started
  Time noted_at_;      // what it has acknowledged
  struct Peer {
    Time heard = Time::min();
    bool is_replaced = false;  // its address has another directory
  };
  std::map<MemberId, Peer> peers_;  // members that have sent something

  std::uint64_t state_store_ = 0;    // messages wait for it,
  std::uint64_t install_store_ = 0;  // and entries for the state machine for this one
  std::vector<Message> held_;
  Standing told_;
  Output output_;
};

}  // namespace mendfs::raft
