// This metaserver's place in its group, which may be a group of one. It keeps the log and the state that the log leads
// to: all members apply what a majority has, so any of them can go on when the leader dies.
//
//   Member member(env, options);
//   co_await member.open();
//   member.propose(commands);   -> listener->on_applied() for each, while this one leads
//
// Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "env/future.h"
#include "env/kv.h"
#include "metaserver/group/log_tail.h"
#include "metaserver/group/peers.h"
#include "metaserver/group/state_keeper.h"
#include "metaserver/log/segmented_log.h"
#include "metaserver/raft/founding.h"
#include "metaserver/raft/replica.h"

namespace mendfs::metaserver {

struct MemberOptions {
  std::string self;                   // its address, as the others call it
  std::vector<std::string> founders;  // the addresses in the configuration file, its own among them; none: no file
  bool joins = false;                 // a blank directory waits for a group that adds it
  std::string filesystem = {};        // that the host belongs to, if any: a blank directory founds no other one
  std::string place;                  // the machine and the directory it runs in
  std::uint64_t log_segment_size = 0;
  std::size_t checkpoint_bytes = 0;  // of un-flushed state, or of log: the state is flushed
  /// A group keeps so many entries for members that are away for a moment: they need no snapshot then.
  LogIndex entries_kept = 20'000;
  std::size_t piece_size = 128u << 10;  // of a snapshot
  raft::Options raft = {};
  raft::Observer* observer = nullptr;
};

class Member final : private raft::StateMachine {
 public:
  /// Whoever leads hears what becomes of the commands, in the order of the log.
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_applied(raft::EntryId entry, const Command& command, Outcome outcome) = 0;
    /// See Member::failure().
    virtual void on_failed() = 0;
  };

  Member(Env& env, MemberOptions options);
  ~Member() override;

  /// Opens log and state, and begins to take part. Corruption, InvalidArgument: this directory cannot be used.
  Task<Result<void>> open();
  /// Saves what there is, if it is quick, so that the next start has little to do.
  Task<Result<void>> save_at_end();

  const raft::Standing& standing() const { return standing_; }
  /// Notified when standing() has changed, when a change of the members is committed, and after a failure.
  Signal& changed() { return changed_; }
  /// Why it cannot go on; the first error counts.
  const std::optional<Error>& failure() const { return failure_; }
  void fail(Error error);

  /// Null before open() has ended, and while a blank directory waits for its group: `waits_for` says so.
  raft::Replica* replica() { return replica_.get(); }
  const std::string& waits_for() const { return waits_for_; }
  /// Its directory is blank, though its host belongs to this filesystem. Empty: that is not so.
  std::string lacked_filesystem() const { return group().is_zero() ? options_.filesystem : ""; }
  /// What has become of a restore from the dataservers, for people. Empty: none was asked for.
  const std::string& rescue_news() const { return rescue_news_; }
  void set_rescue_news(std::string news) { rescue_news_ = std::move(news); }
  /// Zero: none.
  const Uuid& group() const { return store_->group(); }
  raft::Introduction introduce() const;
  /// Those that its log or the configuration file names and that answer; this one first.
  Task<std::vector<raft::Introduction>> meet_others();
  /// Where this directory was before, until a leader admits it here. Empty: it has not moved.
  std::string former_place() const;
  Peers& peers() { return peers_; }

  Namespace& names() { return state_.names(); }
  /// Refused: this program is too new for the level of names().
  Result<void> check_level();
  /// For a new leader: keeps nothing in memory that an earlier one has left there.
  Result<void> renew_names() { return state_.renew(); }
  /// The names as they are if all entries of the log count. For reading, before the next wait. Requires: replica().
  Result<std::unique_ptr<Namespace>> names_with_whole_log();
  /// Nothing takes the place of names() while somebody listens.
  void listen(Listener* listener);

  /// Whether it is the only member: then nobody else can lead.
  bool is_alone() const;
  /// Of the commands that are proposed at once. A batch lies in one segment of the log.
  std::uint64_t batch_size_max() const { return options_.log_segment_size / 8; }
  Task<Result<void>> make_room(std::vector<std::size_t> sizes);
  /// Whether commands that were proposed wait because the sync of the log has found the disk full.
  bool waits_for_space() const { return log_->waits_for_space(); }
  Result<LogIndex> propose(std::vector<std::string> commands);
  /// Waits until it is sure that no other member leads: what was read from names() before may be answered.
  Task<Result<void>> confirm_leading(raft::Proof proof = raft::Proof::Lease);

  /// An entry is applied only when a majority has synced it, so all entries up to this one survive a power cut.
  LogIndex applied() { return names().applied_index(); }
  /// It ends with applied(). After a conversion it may begin with entries of an earlier level. A rescue copy takes
  /// those like any others, because a restore applies each entry at the level of the state before it.
  LogTail& tail() { return tail_; }

  /// The state as of applied(). It must end while somebody listens.
  Result<std::unique_ptr<ColdView>> view_state() { return state_.view(); }
  /// Copies the state into a store of that name, which is as of one entry of the log.
  Task<Result<void>> copy_state(std::string name, Sharing sharing);
  /// A checkpoint has taken the place of the state, and the dataservers may know of later changes: no epoch up to this
  /// one may be used again. 0: no.
  std::uint64_t restored_over() const { return restored_over_; }
  /// The same, but the state is that of a group that was given up, and not of a checkpoint.
  bool is_recovering() const { return is_recovering_; }
  /// The dataservers obey.
  Task<Result<void>> end_restore();

 private:
  /// What is known of the next entry while it waits for the disk.
  struct Waiting {
    explicit Waiting(Kv& kv) : reads(kv) {}
    ColdReads reads;
    std::size_t tries = 0;
    std::string command;  // as it is logged, from the first try until load()
  };

  Result<void> load_tail();
  Task<Result<void>> enter_group();
  Task<void> found_group();
  Task<std::optional<raft::Introduction>> ask(std::string address);
  Task<Result<void>> start_replica();
  void receive(raft::Message message);
  std::string address_of(const raft::MemberId& member) const;

  raft::Apply apply(raft::Apply committed) override;
  Task<void> load() override;
  Result<void> apply_one(LogIndex index, const raft::Entry& entry);
  void on_standing(const raft::Standing& standing) override;
  void on_failure(const Error& error) override { fail(error); }
  Task<Result<raft::Raft::SnapshotPiece>> read_piece(raft::PieceWanted wanted) override;
  Result<void> write_piece(raft::Store::Piece piece) override { return state_.write_piece(std::move(piece)); }
  Task<Result<void>> sync_pieces() override { return state_.sync_pieces(); }
  Task<Result<void>> install(raft::SnapshotMark mark) override;

  Task<void> save_when_due();
  Task<Result<void>> save();
  Task<Result<void>> until_logged();
  LogIndex trimmed_through(LogIndex saved) const;

  Env& env_;
  MemberOptions options_;
  std::unique_ptr<SegmentedLog> log_;
  std::unique_ptr<raft::MemberStore> store_;
  StateKeeper state_;
  std::optional<Waiting> waiting_;
  LogTail tail_;
  Peers peers_;
  std::size_t member_count_ = 0;  // as of the last entry applied
  raft::Standing standing_;
  std::string waits_for_;
  std::string rescue_news_;
  bool is_called_ = false;  // by a member of a group
  Listener* listener_ = nullptr;
  std::size_t bytes_since_save_ = 0;
  bool is_saving_ = false;
  bool is_copying_ = false;
  bool is_installing_ = false;
  bool is_recovering_ = false;
  std::uint64_t restored_over_ = 0;
  std::optional<Error> failure_;
  Signal changed_;
  Signal idle_;  // nobody listens, or nothing is being saved or copied
  std::unique_ptr<raft::Replica> replica_;
  Scope scope_;  // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
