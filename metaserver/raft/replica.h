// Runs a Raft in a process: gives it the time, its disk, and what others send, and does what it wants.
//
//   MemberStore::open() -> restore() -> Replica -> receive(), propose(), read() ...
//
// Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/future.h"
#include "env/loop.h"
#include "env/mutex.h"
#include "env/task.h"
#include "metaserver/raft/member_store.h"
#include "metaserver/raft/raft.h"

namespace mendfs::raft {

/// What the members keep equal. It may call the Replica back from within these.
class StateMachine {
 public:
  virtual ~StateMachine() = default;
  /// In order, each entry once in the life of the process. Those that are no commands only move its index. Returns
  /// the entries from the first one that would wait for the disk. They are given again after load().
  virtual Apply apply(Apply committed) = 0;
  /// Brings more of what that entry reads into memory, and keeps the loop free.
  virtual Task<void> load() = 0;
  /// While `leads` holds, clients are served. What was proposed before and has not come back is of unknown outcome.
  virtual void on_standing(const Standing& standing) = 0;
  /// Final: the disk failed, and nothing more happens.
  virtual void on_failure(const Error& error) = 0;

  /// See PieceWanted. It keeps the loop free. One call at a time runs for each member, and none during install().
  virtual Task<Result<Raft::SnapshotPiece>> read_piece(PieceWanted wanted) = 0;
  /// See Store::piece.
  virtual Result<void> write_piece(Store::Piece piece) = 0;
  /// The pieces survive a power cut from then on.
  virtual Task<Result<void>> sync_pieces() = 0;
  /// The state from the pieces takes the place of this one, which then has all entries up to `mark`.
  virtual Task<Result<void>> install(SnapshotMark mark) = 0;
};

/// Is shown what a Replica decides, before any of it is done. Simulations check the rules of Raft with it.
class Observer {
 public:
  virtual ~Observer() = default;
  virtual void on_start(MemberStore& store, const Raft::Restored& restored) = 0;
  virtual void on_output(const Raft& raft, const Output& output) = 0;
  /// See Raft::stored().
  virtual void on_stored(std::uint64_t number) = 0;
};

class Replica {
 public:
  /// These outlive it.
  struct World {
    Loop& loop;
    Random& random;
    MemberStore& store;
    StateMachine& machine;
    /// Brings a message to the directory `Message::to`, or loses it.
    std::function<void(Message)> send;
    Observer* observer = nullptr;
  };
  /// `options.self` is set here.
  Replica(World world, Options options, Raft::Restored restored);
  ~Replica();

  void receive(Message message);
  /// For a group of one, which answers rather than waits when its disk is full: whether the log has room for commands
  /// of these sizes. As CommandLog::make_room().
  Task<Result<void>> make_room(std::vector<std::size_t> sizes);
  /// See Raft::propose().
  Result<Index> propose(std::vector<std::string> commands);
  /// Answered when the state may be read: it has all that was acknowledged before the call. Unavailable: another leads.
  Task<Result<void>> read(Proof proof = Proof::Lease);
  /// Members, another leader: `ask` is a call of the Raft.
  Result<void> ask(const std::function<Result<void>(Raft&)>& ask);
  /// The state machine's device has all up to `through`: the log may begin there.
  Task<Result<void>> trim(Index through);
  Index needed_from() const { return raft_.needed_from(); }
  Index stored_through() const { return raft_.stored_through(); }
  EntryId last() const { return raft_.last(); }
  Status status() const { return raft_.status(); }
  /// The newest, committed or not.
  const Configuration& configuration() const { return raft_.configuration(); }

 private:
  /// Committed entries that wait for the state machine, and the reads that wait for them.
  struct Unapplied {
    Apply entries;
    std::vector<std::uint64_t> reads = {};
  };

  void drive();
  void act(Output output);
  Task<void> send_piece(PieceWanted wanted);
  void apply(Apply committed);
  Task<void> apply_backlog();
  Index backlog_size() const;
  void tell_standing(Standing standing);
  void answer_reads(const std::vector<std::uint64_t>& ids);
  void refuse_reads(const std::string& why);
  void wake_at(Time when);
  Task<void> store();
  Task<Result<void>> perform(std::vector<Store> batch);
  Task<Result<void>> save(std::vector<Store> stores);
  Task<Result<void>> try_to_save(std::vector<Store>& stores);
  void fail(const Error& error);

  World world_;
  Raft raft_;
  bool is_driving_ = false;
  bool has_news_ = false;
  bool is_storing_ = false;
  Mutex storing_;
  bool has_failed_ = false;
  std::vector<Store> stores_;
  std::deque<Unapplied> backlog_;
  Signal backlog_ended_;
  std::optional<Standing> due_standing_;  // it leads, and says so when the backlog has ended
  std::uint64_t read_count_ = 0;
  std::map<std::uint64_t, Promise<Result<void>>> reads_;
  std::optional<TimerId> timer_;
  Time timer_at_ = {};
  std::set<MemberId> awaiting_piece_;
  Scope piece_reads_;  // one for each of these members
  Scope scope_;        // last: its coroutines use all of the above
};

}  // namespace mendfs::raft
