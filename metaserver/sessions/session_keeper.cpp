#include "metaserver/sessions/session_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "answers/client_kind.h"
#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "block/placement.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

constexpr std::size_t kOrphansPerRenewal = 8192;
/// The changes of users wait behind so many deletions.
constexpr std::size_t kDeletedAtOnce = 128;
constexpr std::size_t kSizesAtOnce = 256;
/// After a power cut, the dataservers with free space may be the last to come back.
constexpr auto kSpaceAwaitedFor = std::chrono::minutes(10);
constexpr std::size_t kRecoveriesAtOnce = 256;
constexpr std::size_t kMountEventsMax = 1000;
constexpr auto kTakeOverLookEvery = std::chrono::milliseconds(10);
/// A whole mount waits meanwhile, and a size is recovered only when all holders answer.
constexpr auto kTakeOverRecoveryMax = std::chrono::milliseconds(500);

/// Old metadata takes all that was written since for what a dead writer has left. It would end the file at its first
/// hole, so the restore must find the size first.
bool may_be_older_than_data(Leading& leading) {
  return leading.member.restored_over() > 0 || leading.read_only.is_on();
}

std::set<Slot> holders_of_file(const Layout& layout, const HolderTable& lists) {
  std::set<Slot> holders;
  for (const Range range : all_ranges(layout))
    if (const HolderList* list = lists.find(range))
      for (const Holder& holder : list->holders) holders.insert(holder.slot);
  return holders;
}

std::uint64_t fence_of(const SessionId& session, const std::vector<protocol::Fence>& fences, std::uint64_t otherwise) {
  const auto own = std::ranges::find(fences, session, &protocol::Fence::session);
  return own == fences.end() ? otherwise : own->number;
}

std::vector<InodeNumber> first_orphans(Namespace& names, std::size_t count_max,
                                       const std::function<bool(InodeNumber)>& is_wanted) {
  std::vector<InodeNumber> found;
  for (InodeNumber after = 0; found.size() < count_max;) {
    const Result<std::vector<InodeNumber>> page = names.orphans(after, page_size(kOrphansPerRenewal));
    if (!page.ok() || page->empty()) break;
    for (const InodeNumber inode : *page)
      if (found.size() < count_max && is_wanted(inode)) found.push_back(inode);
    after = page->back();
  }
  return found;
}

/// Whether a dataserver has been silent for so short a time that its host may only be rebooting.
bool is_any_awaited(const RingState& ring, const RingWatch& watch, Time now) {
  for (Slot slot = 0; slot < ring.slots.size(); ++slot) {
    const bool stays = !ring.cluster.addresses[slot].empty() && !ring.leaving.contains(slot);
    if (stays && !watch.view(slot).reachable && now < watch.view(slot).since + kSpaceAwaitedFor) return true;
  }
  return false;
}

}  // namespace

SessionKeeper::SessionKeeper(Leading& leading, const RestoreGate& gate, SlotCalls& calls, Heartbeats& heartbeats,
                             SpaceMeter& space, CutTeller& cuts, LockKeeper& locks, const RunningClock& clock,
                             Duration keep_left_open)
    : leading_(leading),
      gate_(gate),
      calls_(calls),
      heartbeats_(heartbeats),
      space_(space),
      cuts_(cuts),
      locks_(locks),
      clock_(clock),
      left_open_for_(keep_left_open),
      job_(leading.jobs, {.name = "fencing", .every = timing::kSessionLookEvery, .is_started_by_owner = true},
           [this] { return step(); }) {}

Result<void> SessionKeeper::load() {
  MENDFS_TRY(const std::vector<OpenSessionInfo> sessions, leading_.names.open_sessions());
  for (const OpenSessionInfo& session : sessions) leases_.open(session.session, leading_.loop.now());
  MENDFS_TRY(const std::vector<protocol::Fence> fences, leading_.names.fences_above(0));
  if (!fences.empty()) newest_fence_ = fences.back().number;
  MENDFS_TRY(const std::vector<LeftOpenInfo> left_open, leading_.names.left_open());
  for (const LeftOpenInfo& left : left_open) keep_left_open(left, fence_of(left.session, fences, newest_fence_));
  return {};
}

void SessionKeeper::start() {
  leases_.renew_all(leading_.loop.now());
  for (const SessionId& session : leases_.all()) leading_.feed.audience().expect(session, leading_.loop.now());
  started_at_ = awake_at_ = leading_.loop.now();
  scope_.spawn(watch_time());
  job_.start();
}

Task<Result<void>> SessionKeeper::end_sessions_of_earlier_releases() {
  MENDFS_CO_TRY(const std::vector<OpenSessionInfo> sessions, leading_.names.open_sessions());
  for (const OpenSessionInfo& session : sessions)
    if (session.release.newest < kPromisedLevel)
      MENDFS_CO_TRY_VOID(co_await fence(session.session, std::vector<InodeNumber>()));
  co_return Result<void>();
}

Task<Result<void>> SessionKeeper::open(OpenSession command) {
  const SessionId session = command.session;
  const SessionId follows = command.follows;
  MENDFS_ASSERT(!session.is_zero());  // zero stands for the metaserver itself
  Command::Body body = std::move(command);
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  leases_.open(session, leading_.loop.now());
  // Should it lapse before it could answer, they are kept for the next one.
  (void)poll_.ask(session, left_open_.end(follows));
  co_return Result<void>();
}

Task<Result<void>> SessionKeeper::close(SessionId session) {
  Command::Body body = CloseSession{.session = session};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  leases_.end(session);
  poll_.end_session(session);
  asked_up_to_.erase(session);
  locks_.record_end(session);
  leading_.feed.audience().end(session);
  co_return Result<void>();
}

Result<std::vector<InodeNumber>> SessionKeeper::renew(const SessionId& session,
                                                      const std::vector<InodeNumber>& not_open) {
  if (!leases_.renew(session, leading_.loop.now()))
    return Error{ErrorCode::Refused, "this session has ended: it did not renew in time, or was closed"};
  poll_.answer(session, not_open);
  InodeNumber& after = asked_up_to_[session];
  after = std::max(after, gate_.last_held());
  MENDFS_TRY(const std::vector<InodeNumber> orphans, leading_.names.orphans(after, page_size(kOrphansPerRenewal)));
  after = orphans.size() < page_size(kOrphansPerRenewal) ? 0 : orphans.back();
  return poll_.ask(session, orphans);
}

Task<void> SessionKeeper::watch_time() {
  while (!leading_.submitter.failure()) {
    co_await sleep_for(leading_.loop, timing::kSessionLookEvery);
    notice_standstill();
  }
}

/// A process that stood still (stopped, starved, its machine asleep) has heard no renewal, though all may have been
/// sent: nobody is fenced for that.
void SessionKeeper::notice_standstill() {
  const Time now = leading_.loop.now();
  if (now - awake_at_ > timing::kSessionRenew) {
    rare_branch<"fence: the metaserver has stood still">();
    leading_.env.log.warn("the metaserver was stalled: every session gets a full lease for_ms={}",
                          std::chrono::duration_cast<std::chrono::milliseconds>(now - awake_at_).count());
    leases_.renew_all(now);
  }
  awake_at_ = now;
}

/// A failure is reported as a wait, because a back-off would delay the fence.
Task<Result<Progress>> SessionKeeper::step() {
  Progress progress;
  if (leading_.submitter.failure()) co_return progress;
  const Result<void> ended = co_await end_lapsed();
  if (!ended.ok()) progress.wait_for("a lapsed session cannot be fenced: " + ended.error().message);
  for (const Slot slot : recover_sizes())
    progress.wait_for(fmt::format("dataserver {} does not answer, and may know the size of a file", slot));
  co_await fit_left_open();
  co_await give_up_left_open();
  co_await delete_orphans();
  if (newest_fence_ == 0 || are_lapsed_fenced()) co_return progress;
  const RingWatch& watch = *leading_.map.watch();
  for (Slot slot = 0; slot < watch.slot_count(); ++slot)
    if (watch.fence_known(slot) < newest_fence_ && leading_.loop.now() < watch.view(slot).answered + timing::kFenceWait)
      progress.wait_for(fmt::format("dataserver {} may still take writes of a lapsed session", slot));
  co_return progress;
}

Task<Result<void>> SessionKeeper::end_lapsed() {
  notice_standstill();
  // No mount is answered until the restore ends, so none can renew.
  if (leading_.member.restored_over() > 0) leases_.renew_all(leading_.loop.now());
  const std::vector<SessionId> lapsed = leases_.lapsed(leading_.loop.now());
  for (const SessionId& session : lapsed) {
    // The fence deletes the session's record, and it is tried again for as long as it cannot be logged.
    const std::optional<std::string> mount = name_of_mount(session);
    const Result<void> fenced = co_await fence(session, to_keep_for(session));
    if (!fenced.ok()) co_return fenced;
    record_event(answers::MountEvent::kVanished, mount);
  }
  co_return Result<void>();
}

Task<Result<void>> SessionKeeper::fence(SessionId session, std::vector<InodeNumber> left_open) {
  const LeftOpenInfo left{.session = session, .since = leading_.loop.wall_now(), .inodes = std::move(left_open)};
  Command::Body body = FenceSession{.session = session, .left_open = left.inodes};
  MENDFS_CO_TRY(const Outcome outcome, co_await leading_.submitter.submit(std::move(body)));
  if (outcome.code == ErrorCode::Ok) {
    const Result<FenceReply> fence = unpack<FenceReply>(outcome.body);
    if (fence.ok()) newest_fence_ = std::max(newest_fence_, fence->number);
    if (fence.ok()) locks_.record_lapse(session, fence->number);
    leading_.env.log.warn("a session has lapsed and is fenced session={} fence={} left_open={}", to_string(session),
                          newest_fence_, left.inodes.size());
  }
  keep_left_open(left, newest_fence_);
  leases_.end(session);
  poll_.end_session(session);
  asked_up_to_.erase(session);
  leading_.feed.audience().lapse(session);
  heartbeats_.call_all_now();
  co_return Result<void>();
}

Task<Result<void>> SessionKeeper::take_over(SessionId heir, SessionId before) {
  if (heir == before) {
    record_event(answers::MountEvent::kUpgraded, name_of_mount(heir));
    co_return Result<void>();
  }
  leading_.feed.audience().inherit(before, heir);
  if (is_open(before)) {
    // Should the heir lapse before it could answer, they are kept for the next one.
    (void)poll_.ask(heir, may_have_open(before));
    MENDFS_CO_TRY_VOID(co_await fence(before, std::vector<InodeNumber>()));
  }
  const std::uint64_t number = newest_fence_;
  for (const Time end = leading_.loop.now() + timing::kSessionRenew; !leading_.map.fence_enforced(number);) {
    if (leading_.loop.now() >= end)
      co_return Error{ErrorCode::Unavailable, "a dataserver may still take writes of the worker that has died"};
    co_await sleep_for(leading_.loop, kTakeOverLookEvery);
    heartbeats_.look_now();  // a heartbeat that was under way has not told the fence
  }
  record_event(answers::MountEvent::kRestarted, name_of_mount(heir));
  // If the heir asks again, others may have been fenced since.
  MENDFS_CO_TRY(const std::vector<protocol::Fence> fences, leading_.names.fences_above(0));
  co_await until_recovered(fence_of(before, fences, number), leading_.loop.now() + kTakeOverRecoveryMax);
  co_return co_await locks_.end_lapsed();
}

Task<void> SessionKeeper::until_recovered(std::uint64_t fence, Time deadline) {
  while (leading_.loop.now() < deadline) {
    const Result<std::vector<PendingRecovery>> pending = leading_.names.recoveries(0, page_size(kRecoveriesAtOnce));
    if (!pending.ok() || std::ranges::count(*pending, fence, &PendingRecovery::fence) == 0) co_return;
    recover_sizes();
    co_await sleep_for(leading_.loop, kTakeOverLookEvery);
  }
}

/// Returns nothing for a client of another kind, and for a session that has ended.
std::optional<std::string> SessionKeeper::name_of_mount(const SessionId& session) {
  const Result<std::vector<OpenSessionInfo>> sessions = leading_.names.open_sessions();
  if (!sessions.ok()) return std::nullopt;
  const auto found = std::ranges::find(*sessions, session, &OpenSessionInfo::session);
  if (found == sessions->end() || found->client_kind != answers::ClientKind::Mount) return std::nullopt;
  return found->client_name;
}

void SessionKeeper::record_event(const char* what, const std::optional<std::string>& mount) {
  if (!mount) return;
  if (events_.events.size() == kMountEventsMax) events_.events.erase(events_.events.begin());
  events_.events.push_back({leading_.loop.wall_now(), what, *mount});
  ++events_.counts[what];
}

/// Files without a name that the session is known to have heard of. It may have unlinked them itself, or another one a
/// moment ago.
std::vector<InodeNumber> SessionKeeper::may_have_open(const SessionId& session) {
  return first_orphans(leading_.names, kOrphansPerRenewal, [&](InodeNumber inode) {
    if (poll_.has_let_go(session, inode)) return false;
    return poll_.may_have_open(session, inode) || leading_.feed.audience().may_know(session, inode);
  });
}

/// Only the session's own word rules a file out: an open file leaves its cache with each change by another session and
/// each start of the metaserver, and nobody is asked about what the gate holds. Returns the list of a LeftOpenRecord.
std::vector<InodeNumber> SessionKeeper::to_keep_for(const SessionId& session) {
  std::vector<InodeNumber> kept = may_have_open(session);
  const std::set<InodeNumber> known(kept.begin(), kept.end());
  const std::vector<InodeNumber> others =
      first_orphans(leading_.names, kOrphansPerRenewal - kept.size(),
                    [&](InodeNumber inode) { return !known.contains(inode) && !poll_.has_let_go(session, inode); });
  // The trash waits for the sessions that have a list, and has too many files to put on it.
  const Result<TrashTotals> trash = leading_.names.trash_totals();
  if (!others.empty() || !trash.ok() || trash->count > 0) kept.push_back(kRootInode);
  kept.insert(kept.end(), others.begin(), others.end());
  return kept;
}

void SessionKeeper::keep_left_open(const LeftOpenInfo& left, std::uint64_t fence) {
  if (left.inodes.empty()) return;
  const auto root = std::ranges::find(left.inodes, kRootInode);
  LeftOpen::Files files{
      .since = left.since, .fence = fence, .known = {left.inodes.begin(), root}, .others = {root, left.inodes.end()}};
  files.others.erase(kRootInode);
  left_open_.keep(left.session, std::move(files));
}

/// This needs no command: for the next leader, a file that is gone, or only in snapshots, has no size.
Task<void> SessionKeeper::fit_left_open() {
  const std::vector<InodeNumber> inodes = left_open_.next_to_measure(kSizesAtOnce);
  if (inodes.empty()) co_return;
  const auto size_of = [this](InodeNumber inode) {
    const Result<InodeRecord> file = leading_.names.record(inode);
    return file.ok() && !file->snapshots.is_held ? file->attributes.size : 0;
  };
  co_await leading_.names.load_each(inodes, size_of);
  for (const InodeNumber inode : inodes) left_open_.set_size(inode, size_of(inode));
  const Result<std::optional<Space>> space = space_.measure();
  if (!space.ok() || !*space) co_return;
  // A host that reboots has left its replica sets within seconds, but its free space comes back with it.
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok() || is_any_awaited(**ring, *leading_.map.watch(), leading_.loop.now())) co_return;
  if (left_open_.fit_into((*space)->free))
    leading_.env.log.warn("deleted files that a lapsed session may have open are given up: space is short");
}

Task<void> SessionKeeper::give_up_left_open() {
  const std::vector<SessionId> sessions = left_open_.sessions_where([this](const LeftOpen::Files& files) {
    return clock_.has_passed(left_open_for_, {Series::Fences, files.fence, files.since});
  });
  for (const SessionId& session : sessions) {
    rare_branch<"fence: files that a lapsed mount left open are given up">();
    Command::Body body = FenceSession{.session = session, .left_open = {}};
    const Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
    if (!outcome.ok()) co_return;
    (void)left_open_.end(session);
  }
}

/// The sizes of files whose writer died: after its fence, from what their holders have. Each ring goes on by itself, so
/// a dataserver that is away delays only its own files.
/// Returns the dataservers that hold up a recovery because they do not answer.
std::set<Slot> SessionKeeper::recover_sizes() {
  if (may_be_older_than_data(leading_)) return {};
  Result<std::vector<PendingRecovery>> pending =
      leading_.names.recoveries(recovered_up_to_, page_size(kRecoveriesAtOnce));
  if (!pending.ok() || leading_.map.watch() == nullptr) return {};
  recovered_up_to_ = pending->size() < page_size(kRecoveriesAtOnce) ? 0 : pending->back().inode;
  std::map<RingNumber, std::vector<PendingRecovery>> by_ring;
  for (PendingRecovery& recovery : *pending) by_ring[recovery.file.layout.ring].push_back(std::move(recovery));
  std::set<Slot> silent;
  for (auto& [number, files] : by_ring) {
    const Result<SharedRing> ring = leading_.map.state();
    if (!ring.ok()) break;
    for (const Slot slot : holders_of_file(files.front().file.layout, *(*ring)->lists))
      if (!leading_.map.watch()->view(slot).reachable) silent.insert(slot);
    if (recovering_.insert(number).second) scope_.spawn(recover_ring(number, std::move(files)));
  }
  return silent;
}

Task<void> SessionKeeper::recover_ring(RingNumber number, std::vector<PendingRecovery> pending) {
  co_await ask_for_sizes(std::move(pending));
  recovering_.erase(number);
}

/// Of files of one ring.
Task<void> SessionKeeper::ask_for_sizes(std::vector<PendingRecovery> pending) {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) co_return;
  std::vector<PendingRecovery> ready;
  std::vector<DeadWritersFile> files;
  protocol::ExtentsRequest request;
  request.cluster = (*ring)->cluster.cluster;
  for (const PendingRecovery& recovery : pending) {
    if (!leading_.map.fence_enforced(recovery.fence)) continue;
    const Result<DeadWritersFile> file = known_of(recovery.inode);
    if (!file.ok()) continue;
    ready.push_back(recovery);
    files.push_back(*file);
    request.files.push_back(recovery.file);
    // A server that was taken off a list and has not heard of it would miss what was written since.
    request.files.back().lists = (*ring)->lists->newest();
    request.known_sizes.push_back(file->reported);
  }
  if (ready.empty()) co_return;
  MENDFS_ASSERT(files.size() == ready.size() && request.files.size() == ready.size());

  std::vector<Task<Result<protocol::ExtentsReply>>> questions;
  const std::set<Slot> holders = holders_of_file(ready.front().file.layout, *(*ring)->lists);
  // No answer is no size. But a restored checkpoint may have a file whose ring has ended since, and has no byte left.
  if (holders.empty() && !(*ring)->lists->has_ended(range_at(0, ready.front().file.layout.ring))) co_return;
  questions.reserve(holders.size());
  for (const Slot slot : holders)
    questions.push_back(calls_.call<protocol::ExtentsRequest>(slot, request, timing::kControlTimeout));
  const std::vector<Result<protocol::ExtentsReply>> answers = co_await all_of(leading_.loop, std::move(questions));
  for (const Result<protocol::ExtentsReply>& answer : answers) {
    // Until then the known sizes count.
    if (!answer.ok() || answer->sizes.size() != files.size() || answer->gaps.size() != files.size()) co_return;
    for (std::size_t i = 0; i < files.size(); ++i) {
      files[i].stored_end = std::max(files[i].stored_end, answer->sizes[i]);
      files[i].first_gap = std::min(files[i].first_gap, answer->gaps[i]);
    }
  }
  for (std::size_t i = 0; i < ready.size() && !may_be_older_than_data(leading_); ++i) {
    const std::uint64_t size = recovered_size(files[i]);
    MENDFS_ASSERT(size >= files[i].reported);  // what close or fsync has reported stays
    MENDFS_ASSERT(size <= std::max(files[i].reported, files[i].stored_end));
    const bool has_strays = files[i].stored_end > size;
    // Those of an append are cut off, unless others write the file. A restore may have taken their marks, which they
    // have set again by then.
    const bool is_early = leading_.loop.now() < started_at_ + timing::kSessionLease + timing::kSessionRenew;
    if (has_strays && files[i].was_appended && is_early) {
      const Result<bool> are_back = leading_.names.are_marks_back();
      if (!are_back.ok() || !*are_back) continue;
    }
    Command::Body body = RecoverSize{.inode = ready[i].inode,
                                     .cut = ready[i].file.cuts.number(),
                                     .fence = ready[i].fence,
                                     .size = size,
                                     .has_strays = has_strays};
    const Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(body));
    if (!outcome.ok()) co_return;
  }
}

Result<DeadWritersFile> SessionKeeper::known_of(InodeNumber inode) {
  MENDFS_TRY(const protocol::Attributes attributes, leading_.names.attributes(inode));
  MENDFS_TRY(const protocol::FileLocks locks, leading_.names.locks(inode));
  DeadWritersFile file;
  file.reported = attributes.size;
  file.block_size = attributes.layout.block_size;
  file.is_owed = (attributes.mode & protocol::kSizeIsOwed) != 0;
  file.had_strays = (attributes.mode & protocol::kHasStrays) != 0;
  file.was_appended = std::any_of(locks.begin(), locks.end(), [this](const protocol::FileLock& lock) {
    return lock.owner.kind == protocol::LockKind::Append && !is_open(lock.owner.session);
  });
  return file;
}

Task<void> SessionKeeper::delete_orphans() {
  // Lapsed sessions wait for this, so it ends in time on a hard disk too.
  const Time end = leading_.loop.now() + timing::kSessionRenew;
  for (std::size_t i = 0; i < page_size(kOrphansPerRenewal / kDeletedAtOnce) && leading_.loop.now() < end; ++i) {
    if (!leading_.map.fence_enforced(newest_fence_)) co_return;
    deleted_up_to_ = std::max(deleted_up_to_, gate_.last_held());
    const std::vector<SessionId> sessions = leases_.all();
    const auto read_page = [&] { return leading_.names.orphans(deleted_up_to_, page_size(kDeletedAtOnce)); };
    const auto read_more = [&](InodeNumber inode) {
      return poll_.all_let_go(sessions, inode) && leading_.names.record(inode).ok();
    };
    Result<std::vector<InodeNumber>> orphans = co_await leading_.names.without_blocking(read_page, read_more);
    if (!orphans.ok()) co_return;
    deleted_up_to_ = orphans->size() < page_size(kDeletedAtOnce) ? 0 : orphans->back();
    co_await delete_if_unused(std::move(*orphans));
    if (deleted_up_to_ == 0) co_return;
    co_await turn_for_long(leading_.loop);
  }
}

Task<void> SessionKeeper::delete_if_unused(std::vector<InodeNumber> orphans) {
  // A lapsed session may have one open until its fence holds.
  if (!leading_.map.fence_enforced(newest_fence_)) co_return;
  const std::vector<SessionId> sessions = leases_.all();
  std::vector<InodeNumber> free;
  std::vector<Task<Result<Outcome>>> commands;
  for (const InodeNumber inode : orphans) {
    if (!poll_.all_let_go(sessions, inode) || left_open_.has(inode) || gate_.holds_inode(inode)) continue;
    free.push_back(inode);
    commands.push_back(leading_.submitter.submit(DeleteInode{.inode = inode}));
  }
  if (commands.empty()) co_return;
  (void)co_await all_of(leading_.loop, std::move(commands));
  // Not before they are gone: a renewal in between would ask anew, about what nobody answers for any more.
  for (const InodeNumber inode : free) {
    poll_.forget_inode(inode);
    cuts_.tell_deletion(inode);
  }
}

}  // namespace mendfs::metaserver
