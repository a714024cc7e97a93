#include "metaserver/cluster/cut_teller.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// What is on its way at once; the rest stays in the namespace.
constexpr std::size_t kPendingMax = 16384;
constexpr std::size_t kRecordsPerCall = 1024;
/// With more than this waiting, as when a dataserver is down, looking through all of it is not done at every change.
constexpr std::size_t kPendingMany = 1024;

}  // namespace

Task<void> CutTeller::run() {
  while (map_.watch() == nullptr) (void)co_await map_.changed().next();
  while (!submitter_.failure()) {
    if (!refresh_holders().ok() || !refill().ok()) co_return;
    while (told_count_ < map_.watch()->slot_count()) scope_.spawn(tell(told_count_++));
    // Perhaps those that had not recorded everything are no holders any more.
    std::vector<protocol::CutRecord> done = board_.take_done();
    co_await finish(std::move(done));
    const Time next_look = loop_.now() + timing::kHeartbeatEvery;
    if (board_.size() > kPendingMany) {
      co_await sleep_until(loop_, next_look);
    } else {
      (void)co_await work_.next().until(next_look);
    }
  }
}

Result<void> CutTeller::refill() {
  if (board_.size() >= kPendingMax) return {};
  MENDFS_TRY(std::vector<PendingCuts> pending, submitter_.checked(names_.unacknowledged_cuts(0, kPendingMax)));
  MENDFS_TRY(std::vector<PendingCuts> deletions, submitter_.checked(names_.deletions(0, kPendingMax)));
  bool news = false;
  std::move(deletions.begin(), deletions.end(), std::back_inserter(pending));
  for (const PendingCuts& file : pending) {
    inodes_[file.record.inode] = file.inode;
    news |= board_.add(file.record);
  }
  MENDFS_ASSERT(inodes_.size() == board_.size());
  if (news) changed_.notify_all();
  return {};
}

Result<RingState> CutTeller::refresh_holders() {
  MENDFS_TRY(const SharedRing ring, map_.state());
  board_.set_holders(ring->holders());
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    const SlotRecord& record = ring->slots[slot];
    // A store that may not take writes yet may be the wrong one.
    board_.set_start(slot, record.confirmed_term == record.granted_term ? record.granted_to : Uuid());
  }
  return *ring;
}

Task<void> CutTeller::tell(Slot slot) {
  while (!submitter_.failure()) {
    const Result<RingState> ring = refresh_holders();
    if (!ring.ok()) co_return;
    const Time next_try = loop_.now() + timing::kHeartbeatEvery;
    const std::vector<protocol::CutRecord> records = board_.for_slot(slot, kRecordsPerCall);
    if (records.empty()) {
      (void)co_await changed_.next().until(next_try);
      continue;
    }
    protocol::CutsRequest request{.cluster = ring->cluster.cluster, .start = incarnation_.start, .records = records};
    const Result<protocol::CutsReply> told =
        co_await calls_.call<protocol::CutsRequest>(slot, std::move(request), timing::kControlTimeout);
    if (!refresh_holders().ok()) co_return;
    if (told.ok()) {
      board_.acknowledge(slot, told->start_id, records);
      std::vector<protocol::CutRecord> done = board_.take_done();
      co_await finish(std::move(done));
    }
    const bool is_heard = told.ok() && board_.is_start(slot, told->start_id);
    if (!is_heard && loop_.now() < next_try) co_await sleep_until(loop_, next_try);
  }
}

Task<void> CutTeller::finish(std::vector<protocol::CutRecord> done) {
  if (done.empty()) co_return;
  std::vector<Task<Result<Outcome>>> commands;
  for (const protocol::CutRecord& record : done) {
    MENDFS_ASSERT(inodes_.contains(record.inode));
    const InodeNumber inode = inodes_.extract(record.inode).mapped();
    Command::Body body = AcknowledgeCuts{.inode = inode, .number = record.cuts.number()};
    if (record.deleted) body = ForgetInode{.inode = inode};
    commands.push_back(submitter_.submit(std::move(body)));
  }
  (void)co_await all_of(loop_, std::move(commands));
  changed_.notify_all();
}

Result<bool> CutTeller::is_pending(InodeNumber inode) {
  MENDFS_TRY(const std::vector<PendingCuts> next, submitter_.checked(names_.unacknowledged_cuts(inode - 1, 1)));
  return !next.empty() && next.front().inode == inode;
}

Result<bool> CutTeller::is_move_awaited(InodeNumber inode) {
  MENDFS_TRY(const bool is_being_moved, submitter_.checked(names_.is_being_moved(inode)));
  if (!is_being_moved || map_.watch() == nullptr) return is_being_moved;
  MENDFS_TRY(const SharedRing ring, map_.state());
  const std::set<Slot> holders = ring->holders();
  return std::all_of(holders.begin(), holders.end(), [this](Slot slot) { return map_.watch()->view(slot).reachable; });
}

Task<Result<void>> CutTeller::until_moved(InodeNumber inode) {
  const Result<bool> is_being_moved = submitter_.checked(names_.is_being_moved(inode));
  if (!is_being_moved.ok() || !*is_being_moved) co_return Result<void>();
  const Time deadline = loop_.now() + timing::kMetaCallTimeout * 4 / 5;
  // A power cut must not take the move back once somebody has written to the new place.
  MENDFS_CO_TRY_VOID(co_await submitter_.sync(member_.applied()));
  const bool is_told = co_await until_not(&CutTeller::is_move_awaited, inode, deadline);
  if (is_told) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable,
                  "the file was moved a moment ago, and the dataservers must hear of that first"};
}

Task<bool> CutTeller::until_not(Question question, InodeNumber inode, Time deadline) {
  while (!submitter_.failure()) {
    const Result<bool> pending = (this->*question)(inode);
    if (!pending.ok() || !*pending) co_return true;
    if (loop_.now() >= deadline) co_return false;
    look_now();
    auto changed = changed_.next();
    (void)co_await changed.until(std::min(deadline, loop_.now() + timing::kHeartbeatEvery));
  }
  co_return false;
}

}  // namespace mendfs::metaserver
