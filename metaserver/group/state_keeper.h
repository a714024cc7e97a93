// What the log leads to, on this member's disk: the namespace over its store. It can be sent to another member in
// pieces, or come from one; then it takes the place of what was there.
//
// A piece is a packed run of keys and values in their order. Loop thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "env/env.h"
#include "env/mutex.h"
#include "metaserver/log/log.h"
#include "metaserver/namespace/cold_view.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/raft/raft.h"

namespace mendfs::metaserver {

class StateKeeper {
 public:
  StateKeeper(Env& env, std::size_t piece_size) : env_(env), piece_size_(piece_size), flushing_(env.loop) {}

  /// `base`: the last entry that a snapshot covers which was installed. If a crash came first, that is done now.
  Result<void> open(LogIndex base);
  Namespace& names() { return *names_; }
  Kv& kv() { return *kv_; }
  /// Whatever is kept in memory is read anew. References to names() end.
  Result<void> renew();

  /// The state as it is now. The view ends before install().
  Result<std::unique_ptr<ColdView>> view();

  /// See StateMachine.
  Task<Result<raft::Raft::SnapshotPiece>> read_piece(raft::PieceWanted wanted);
  /// Ends the views for members that have given up: as long as there is one, the store keeps what is overwritten.
  void forget_outgoing();
  Result<void> write_piece(raft::Store::Piece piece);
  Task<Result<void>> sync_pieces();
  /// The state from the pieces takes the place of this one. References to names() and kv() end.
  Result<void> install();

 private:
  /// A snapshot on its way to a member.
  struct Outgoing {
    Time asked{};
    std::unique_ptr<ColdView> view;       // null: all of it has been read
    std::string next_key;                 // where the piece after `last` begins
    raft::Raft::SnapshotPiece last = {};  // the piece that may have to be sent again
    std::uint64_t end() const { return last.offset + last.bytes.size(); }
  };

  Result<void> open_store();
  Task<void> flush_pieces();

  Env& env_;
  std::size_t piece_size_;
  std::unique_ptr<Kv> kv_;
  std::unique_ptr<Namespace> names_;
  std::map<raft::MemberId, Outgoing> outgoing_;
  std::unique_ptr<Kv> incoming_;
  Mutex flushing_;  // of `incoming_`
  Scope scope_;     // last: its coroutines use all of the above
};

}  // namespace mendfs::metaserver
