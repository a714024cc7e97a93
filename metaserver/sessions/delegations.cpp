#include "metaserver/sessions/delegations.h"

#include <algorithm>
#include <utility>

#include "protocol/common/timing.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {

using protocol::Right;

namespace {

/// A mount that runs asks for changes every second.
constexpr Duration kRecallWaitMax = 3 * timing::kChangesWaitMax;
/// Each open of a file waits this long while its writer hangs.
constexpr Duration kCloseWaitMax = std::chrono::milliseconds(500);

}  // namespace

/// Returns the sessions other than `asking` that have the right. A lapsed session keeps its locks for a while, but not
/// its write marks.
std::vector<SessionId> Delegations::holders(InodeNumber inode, Right right, const SessionId& asking) {
  std::vector<SessionId> sessions;
  if (right == Right::Size) {
    Result<std::vector<SessionId>> writers = leading_.names.writers(inode);
    if (writers.ok()) sessions = std::move(*writers);
  } else if (const Result<protocol::FileLocks> locks = leading_.names.locks(inode); locks.ok()) {
    const auto kind = right == Right::Append ? protocol::LockKind::Append : protocol::LockKind::Delegation;
    for (const protocol::FileLock& lock : *locks)
      if (lock.owner.kind == kind) sessions.push_back(lock.owner.session);
  }
  std::erase(sessions, asking);
  return sessions;
}

bool Delegations::is_held(InodeNumber inode, Right right, const SessionId& asking) {
  if (right != Right::Size) return !holders(inode, right, asking).empty();
  if (leading_.read_only.is_on()) return false;  // nobody could report it
  const Result<bool> owed = leading_.names.is_size_owed(inode, asking);
  return owed.ok() && *owed;
}

bool Delegations::recall(InodeNumber inode, Right right, const SessionId& asking) {
  if (leading_.read_only.is_on() || !is_held(inode, right, asking)) return false;
  bool has_asked = false;
  for (const SessionId& holder : holders(inode, right, asking)) {
    const Result<bool> is_open = leading_.names.is_open(holder);
    if (!is_open.ok() || !*is_open) continue;
    leading_.feed.recall(holder, {inode, right});
    has_asked = true;
  }
  return has_asked;
}

Task<bool> Delegations::until_returned(std::vector<InodeNumber> inodes, Right right, SessionId asking, Time deadline) {
  for (Time next_recall{};;) {
    while (!inodes.empty() && !is_held(inodes.back(), right, asking)) inodes.pop_back();
    if (inodes.empty()) co_return true;
    if (leading_.loop.now() >= next_recall) {
      for (const InodeNumber inode : inodes) (void)recall(inode, right, asking);
      next_recall = leading_.loop.now() + kRecallEvery;
    }
    if (leading_.loop.now() >= deadline) co_return false;
    co_await leading_.feed.until_changed(std::min(deadline, next_recall));
  }
}

bool Delegations::is_owed(const protocol::Attributes& attributes, const SessionId& asking) {
  return (attributes.mode & protocol::kSizeIsOwed) != 0 && is_held(attributes.inode, Right::Size, asking);
}

Task<Result<void>> Delegations::until_reported(std::vector<InodeNumber> inodes, SessionId asking) {
  const Time deadline = leading_.loop.now() + timing::kMetaCallTimeout * 4 / 5;
  const bool are_reported = co_await until_returned(std::move(inodes), Right::Size, asking, deadline);
  if (are_reported) co_return Result<void>();
  co_return Error{ErrorCode::Unavailable, "another mount has made the file and does not say how long it is"};
}

Task<void> Delegations::until_closes_are_known(InodeNumber inode, SessionId asking) {
  const Result<std::vector<SessionId>> all = leading_.names.writers(inode);
  // Two mounts that both write the file would wait for each other, as neither reports it during its own open.
  if (!all.ok() || std::ranges::contains(*all, asking) || leading_.read_only.is_on()) co_return;
  std::vector<SessionId> writers = *all;
  for (const Time deadline = leading_.loop.now() + kCloseWaitMax; !writers.empty() && leading_.loop.now() < deadline;) {
    for (const SessionId& writer : writers) leading_.feed.recall(writer, {inode, Right::Size});
    // A mount removes its mark if the file is closed, and otherwise answers with a report of the file.
    const std::uint64_t asked_at = leading_.names.applied_index();
    const auto is_answered = [&] {
      return leading_.feed.is_changed_elsewhere(asking, inode, leading_.incarnation.epoch, asked_at);
    };
    const Time next_recall = std::min(deadline, leading_.loop.now() + kRecallEvery);
    std::vector<SessionId> left = writers;
    while (left == writers && !is_answered() && leading_.loop.now() < next_recall) {
      co_await leading_.feed.until_changed(next_recall);
      left = holders(inode, Right::Size, asking);
    }
    if (is_answered() && left == writers) co_return;
    writers = std::move(left);
  }
}

bool Delegations::has_owed_size(InodeNumber inode) {
  const Result<protocol::Attributes> found = leading_.names.attributes(inode);
  if (!found.ok() || !S_ISDIR(found->mode)) return found.ok() && is_owed(*found, {});
  const Result<FolderRecord> folder = leading_.names.folder(inode);
  return folder.ok() && folder->sums.owed > 0;
}

Task<void> Delegations::until_summed(InodeNumber inode) {
  const Time deadline = leading_.loop.now() + 4 * timing::kUnmarkAfter;
  while (leading_.loop.now() < deadline && has_owed_size(inode)) co_await leading_.feed.until_changed(deadline);
}

Task<bool> Delegations::until_locks_are_known(std::vector<InodeNumber> inodes, SessionId asking) {
  // The deadline is counted from a holder's last sign of life, so that a dead one is waited for once.
  Time deadline = leading_.loop.now();
  for (const InodeNumber inode : inodes) {
    for (const SessionId& holder : holders(inode, Right::Locks, asking)) {
      const Result<bool> is_open = leading_.names.is_open(holder);
      if (!is_open.ok() || !*is_open) continue;
      deadline = std::max(deadline,
                          leading_.feed.audience().last_asked(holder).value_or(leading_.loop.now()) + kRecallWaitMax);
    }
  }
  co_return co_await until_returned(std::move(inodes), Right::Locks, asking, deadline);
}

}  // namespace mendfs::metaserver
