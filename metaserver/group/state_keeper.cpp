#include "metaserver/group/state_keeper.h"

#include <fmt/format.h>

#include <utility>

#include "protocol/control/state_piece.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kStateName = "state";
constexpr const char* kIncomingName = "state.incoming";
/// What has come of a snapshot is flushed when so much of it is in memory.
constexpr std::size_t kIncomingSizeMax = 32u << 20;
/// A member that has not asked for the next piece for so long has given up.
constexpr auto kOutgoingKept = std::chrono::minutes(1);

}  // namespace

Result<void> StateKeeper::open(LogIndex base) {
  MENDFS_TRY_VOID(open_store());
  if (names_->applied_index() >= base) return {};
  const LogIndex applied = names_->applied_index();
  Result<void> installed = install();
  if (installed.code() != ErrorCode::NotFound) return installed;
  return Error{ErrorCode::Corruption,
               fmt::format("the metadata store ends at change {}, but the command log begins at {}: the store is older "
                           "than the log; restore the whole directory from a backup, or see \"Restore from the "
                           "dataservers\" in backup.md",
                           applied, base + 1)};
}

Result<void> StateKeeper::open_store() {
  MENDFS_TRY(kv_, env_.kv.open(kStateName));
  names_ = std::make_unique<Namespace>(*kv_);
  return names_->load();
}

Result<void> StateKeeper::renew() {
  MENDFS_TRY_VOID(names_->commit());
  names_ = std::make_unique<Namespace>(*kv_);
  return names_->load();
}

Result<std::unique_ptr<ColdView>> StateKeeper::view() {
  MENDFS_TRY(std::unique_ptr<KvView> fixed, names_->view());
  return std::make_unique<ColdView>(*kv_, std::move(fixed));
}

Task<Result<raft::Raft::SnapshotPiece>> StateKeeper::read_piece(raft::PieceWanted wanted) {
  Outgoing& kept = outgoing_[wanted.member];
  kept.asked = env_.loop.now();
  const bool is_known = wanted.offset > 0 && wanted.index == kept.last.index;
  if (is_known && wanted.offset == kept.last.offset) co_return kept.last;
  // It is taken out while it waits for the disk, as forget_outgoing() may run meanwhile.
  Outgoing outgoing = std::move(kept);
  outgoing_.erase(wanted.member);
  if (!is_known || !outgoing.view || wanted.offset != outgoing.end()) {
    MENDFS_CO_TRY(outgoing.view, view());
    outgoing.next_key.clear();
    outgoing.last = raft::Raft::SnapshotPiece();
    outgoing.last.index = names_->applied_index();
  }
  MENDFS_CO_TRY(const protocol::StatePiece entries, co_await outgoing.view->read_piece(outgoing.next_key, piece_size_));
  outgoing.last.offset = outgoing.end();
  outgoing.last.bytes = pack(entries);
  outgoing.last.is_last = outgoing.next_key.empty();
  if (outgoing.last.is_last) outgoing.view.reset();
  co_return (outgoing_[wanted.member] = std::move(outgoing)).last;
}

void StateKeeper::forget_outgoing() {
  std::erase_if(outgoing_, [&](const auto& entry) { return entry.second.asked < env_.loop.now() - kOutgoingKept; });
}

Result<void> StateKeeper::write_piece(raft::Store::Piece piece) {
  if (piece.offset == 0) {
    scope_.cancel_all();
    incoming_.reset();
    MENDFS_TRY_VOID(env_.kv.destroy(kIncomingName));
  }
  if (!incoming_) {
    MENDFS_TRY(incoming_, env_.kv.open(kIncomingName));
  }
  MENDFS_TRY(protocol::StatePiece entries, unpack<protocol::StatePiece>(piece.bytes));
  MENDFS_TRY_VOID(protocol::write_state_piece(*incoming_, std::move(entries)));
  if (incoming_->unflushed_size() >= kIncomingSizeMax && !flushing_.is_locked()) scope_.spawn(flush_pieces());
  return {};
}

/// An error is met again at the end.
Task<void> StateKeeper::flush_pieces() {
  const Mutex::Lock lock = co_await flushing_.lock();
  (void)co_await incoming_->checkpoint();
}

Task<Result<void>> StateKeeper::sync_pieces() {
  const Mutex::Lock lock = co_await flushing_.lock();
  MENDFS_CO_TRY_VOID(co_await incoming_->checkpoint());
  incoming_.reset();
  co_return Result<void>();
}

Result<void> StateKeeper::install() {
  outgoing_.clear();
  names_.reset();
  kv_.reset();
  const Result<void> replaced = env_.kv.replace(kIncomingName, kStateName);
  MENDFS_TRY_VOID(open_store());
  return replaced;
}

}  // namespace mendfs::metaserver
