#include "client/ops/appends.h"

#include <algorithm>
#include <utility>

#include "client/base/retry.h"

namespace mendfs::client {

using protocol::LockKind;
using protocol::LockOwner;
using protocol::LockType;

namespace {

/// The mount itself: no process has this right.
constexpr LockOwner kMount{.session = {}, .number = 0, .kind = LockKind::Append};
/// After the last append. If a mount dies that has the right, others cannot append until its session has ended.
constexpr auto kKept = std::chrono::seconds(5);
/// While others wait: who appends again within this time goes on,
constexpr auto kPauseMax = std::chrono::milliseconds(5);
/// but for no longer than this. A turn costs several messages, and each append one.
constexpr auto kTurnsMax = std::chrono::milliseconds(50);
/// The rest of an append comes at once, unless the machine is busy.
constexpr auto kRestMax = std::chrono::milliseconds(500);

}  // namespace

struct Appends::Right {
  Right(Loop& loop, InodeNumber its_inode) : inode(its_inode), changed(loop) {}

  const InodeNumber inode;
  int turns = 0;
  Time granted{};
  Time last_used{};
  Time rest_until{};         // the rest of an append may come until then
  bool is_awaited = false;   // by another mount
  bool is_changing = false;  // it is being asked for, or given back
  Signal changed;
};

Appends::Turn::Turn(Appends& appends, std::shared_ptr<Right> right) : appends_(appends), right_(std::move(right)) {
  ++right_->turns;
  right_->rest_until = {};
}

Appends::Turn::~Turn() {
  right_->last_used = appends_.loop_.now();
  if (--right_->turns == 0) right_->changed.notify_all();
}

bool Appends::Turn::stands() const { return appends_.locks_.has(right_->inode, kMount); }

void Appends::Turn::expect_rest() const { right_->rest_until = appends_.loop_.now() + kRestMax; }

/// While others wait.
Time Appends::last_turn_begin(const Right& right) { return std::max(right.granted + kTurnsMax, right.rest_until); }

std::shared_ptr<Appends::Right> Appends::right_to(InodeNumber inode) {
  std::shared_ptr<Right>& right = rights_[inode];
  if (right == nullptr) right = std::make_shared<Right>(loop_, inode);
  return right;
}

Task<Result<std::shared_ptr<const Appends::Turn>>> Appends::take_turn(InodeNumber inode) {
  const std::shared_ptr<Right> right = right_to(inode);
  for (;;) {
    const bool has_right = locks_.has(inode, kMount);
    const bool is_over = right->is_awaited && loop_.now() >= last_turn_begin(*right);
    if (has_right && !right->is_changing && !is_over) {
      if (const File file = inodes_.find(inode)) Writer::set_appending(file, true);
      co_return std::make_shared<const Turn>(*this, right);
    }
    if (has_right || right->is_changing) {
      auto changed = right->changed.next();
      (void)co_await changed;
      continue;
    }
    Task<Result<void>> question = ask(right);
    MENDFS_CO_TRY_VOID(co_await background_.run(std::move(question)));
  }
}

Task<Result<void>> Appends::ask(std::shared_ptr<Right> right) {
  right->is_changing = true;
  LockWish wish;
  wish.inode = right->inode;
  wish.lock.owner = kMount;
  wish.lock.type = LockType::Exclusive;
  wish.waits = true;
  const Result<LockOutcome> outcome = co_await locks_.lock(std::move(wish));
  right->is_changing = false;
  right->granted = right->last_used = loop_.now();
  right->changed.notify_all();
  if (!outcome) co_return outcome.error();
  co_return Result<void>{};
}

/// Others wait: gives the right back at the end of this mount's turns.
Task<void> Appends::finish(std::shared_ptr<Right> right) {
  for (;;) {
    const Time end = std::min(std::max(right->last_used + kPauseMax, right->rest_until), last_turn_begin(*right));
    const bool is_in_use = right->turns > 0 || right->is_changing;
    if (!is_in_use && loop_.now() >= end) break;
    auto changed = right->changed.next();
    if (is_in_use)
      (void)co_await changed;
    else
      (void)co_await changed.until(end);
  }
  co_await give_back(right);
}

Task<void> Appends::give_back(std::shared_ptr<Right> right) {
  right->is_changing = true;
  Retry retry(loop_);
  while (locks_.has(right->inode, kMount)) {
    co_await deliver(right->inode);
    const Result<LockOutcome> released = co_await locks_.unlock(right->inode, kMount, protocol::ByteSpan{});
    // With a timeout: nobody knows whether the metaserver has heard of it.
    if (!released) co_await retry.pause();
  }
  if (const File file = inodes_.find(right->inode)) Writer::set_appending(file, false);
  right->is_changing = false;
  right->is_awaited = false;
  right->changed.notify_all();
}

/// The next one to append finds the end of the file by its size.
Task<void> Appends::deliver(InodeNumber inode) {
  const File file = inodes_.find(inode);
  if (file == nullptr) co_return;
  Retry retry(loop_);
  for (;;) {
    co_await writer_.until_all_done(file);
    co_await writer_.until_cut_off(file);
    if (!file->is_to_report()) co_return;
    const Result<void> reported = co_await reporter_.report(file);
    if (!reported) co_await retry.pause();
  }
}

void Appends::recall(InodeNumber inode) {
  const auto found = rights_.find(inode);
  const bool is_known = found != rights_.end() && (found->second->is_changing || locks_.has(inode, kMount));
  if (!is_known) return locks_.disown(inode, kMount);
  if (!std::exchange(found->second->is_awaited, true)) scope_.spawn(finish(found->second));
}

void Appends::inherit(InodeNumber inode) {
  if (locks_.has(inode, kMount)) Turn(*this, right_to(inode)).expect_rest();
}

void Appends::give_back_unused() {
  const Time now = loop_.now();
  std::erase_if(rights_, [&](const auto& entry) {
    const std::shared_ptr<Right>& right = entry.second;
    if (right.use_count() > 1) return false;
    if (!locks_.has(right->inode, kMount)) return true;
    if (now - right->last_used > kKept) scope_.spawn(give_back(right));
    return false;
  });
}

}  // namespace mendfs::client
