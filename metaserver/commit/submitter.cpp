#include "metaserver/commit/submitter.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/assert.h"

namespace mendfs::metaserver {
namespace {

/// Bounds of one batch: more would only delay its first command.
constexpr std::size_t kBatchCountMax = 256;
/// No command of ours is larger: the greatest carries an extended attribute.
constexpr std::size_t kCommandSizeMax = 1u << 20;
/// While commands wait behind a sync, the submitter looks so often whether that sync has found the disk full.
constexpr auto kFullLogLookEvery = std::chrono::milliseconds(200);

/// The inode whose attributes are in the reply, beside those that were touched; 0 for none.
InodeNumber answered_inode(const Command::Body& body) {
  return std::visit(
      [](const auto& request) -> InodeNumber {
        if constexpr (requires { request.inode; })
          return request.inode;
        else
          return 0;
      },
      body);
}

/// Whether the command is a further attempt of one of these calls.
bool repeats_any(const Command::Body& body, const std::vector<protocol::CallHeader>& calls) {
  const protocol::CallHeader* const own = call_of(body);
  return own != nullptr && std::ranges::any_of(calls, [own](const protocol::CallHeader& call) {
           return call.session == own->session && call.sequence == own->sequence;
         });
}

Error disk_is_full(const std::string& detail) {
  return {ErrorCode::NoSpace, "the metaserver's disk is full: " + detail};
}

}  // namespace

Submitter::Submitter(Loop& loop, Member& member, ChangeFeed& feed, raft::Term term)
    : loop_(loop), member_(member), feed_(feed), term_(term), news_(loop) {
  member_.listen(this);
  member_.names().on_failure([this](const Error& error) { fail(error); });
  scope_.spawn(run());
}

Submitter::~Submitter() {
  member_.names().on_failure(nullptr);
  member_.listen(nullptr);
}

Error Submitter::unavailable() const {
  return {ErrorCode::Unavailable, "the metaserver has stopped: " + failure()->message};
}

Task<Result<Outcome>> Submitter::submit(Command::Body body) {
  // Once it is in the log, all later commands would wait for its reads.
  if (traits_of(body).has(Special::LoadsFirst)) {
    Command command{.time = loop_.wall_now(), .epoch = epoch_, .body = body};
    co_await member_.names().load_for(std::move(command));
  }
  if (failure()) co_return unavailable();
  auto [promise, future] = make_promise<Result<Outcome>>(loop_);
  queue_.push_back({std::move(body), promise});
  news_.notify_all();
  co_return co_await future;
}

Task<Result<void>> Submitter::raise_level(Level level) {
  if (level <= member_.names().level()) co_return Result<void>();
  if (level > newest_level()) co_return too_new("the filesystem", level);
  Command::Body body = RaiseLevel{level};
  const Result<Outcome> outcome = co_await submit(std::move(body));
  co_return refusal_of(outcome);
}

Task<void> Submitter::run() {
  for (;;) {
    if (failure()) {
      for (const Pending& pending : std::exchange(queue_, {})) pending.answer.set(unavailable());
      for (const Answer& answer : std::exchange(under_way_, {})) answer.set(unavailable());
    }
    if (queue_.empty()) {
      (void)co_await news_.next();
      continue;
    }
    if (!may_propose()) {
      co_await wait_for_batch();
      continue;
    }
    // A batch costs the other members the same, however large it is: what has arrived by now comes too.
    if (!member_.is_alone()) co_await turn_for_long(loop_);
    Batch batch = take_batch();
    if (!batch.answers.empty()) co_await propose(std::move(batch));
  }
}

/// Alone, it makes sure that its log has room, which holds for one batch at a time.
bool Submitter::may_propose() const {
  return member_.is_alone() ? under_way_.empty() : under_way_.size() < kBatchCountMax;
}

/// Waits for news while earlier commands are under way.
///
/// On some filesystems only the sync finds out that the disk is full. The batch under way is in the log by then, so it
/// has to wait for space. A metaserver that is alone refuses the commands behind it, unless one repeats a call of that
/// batch: its client would take the refusal for the outcome of a change that is still going to happen.
Task<void> Submitter::wait_for_batch() {
  auto news = news_.next();
  (void)co_await news.until(loop_.now() + kFullLogLookEvery);
  if (!member_.is_alone() || !member_.waits_for_space()) co_return;
  for (Pending& pending : std::exchange(queue_, {})) {
    if (repeats_any(pending.body, last_calls_))
      queue_.push_back(std::move(pending));
    else
      pending.answer.set(disk_is_full("the command log waits for space"));
  }
}

Submitter::Batch Submitter::take_batch() {
  // Below kPromisedLevel, the only command is the BeginEpoch that raises the level.
  const AtLevel of_state(std::max(member_.names().level(), kPromisedLevel));
  Batch batch;
  while (!queue_.empty() && batch.answers.size() < kBatchCountMax) {
    if (traits_of(queue_.front().body).since > level_in_use()) {
      queue_.front().answer.set(Error{ErrorCode::NotSupported, "this works only after `mend upgrade finish`"});
      queue_.pop_front();
      continue;
    }
    Command command{.time = loop_.wall_now(), .epoch = epoch_, .body = std::move(queue_.front().body)};
    std::string entry = encode(command);
    if (entry.size() > kCommandSizeMax) {
      queue_.front().answer.set(Error{ErrorCode::TooBig, "this request is larger than any can be"});
      queue_.pop_front();
      continue;
    }
    if (batch.bytes > 0 && batch.bytes + entry.size() > member_.batch_size_max()) {
      queue_.front().body = std::move(command.body);
      break;
    }
    batch.bytes += entry.size();
    if (const protocol::CallHeader* call = call_of(command)) batch.calls.push_back(*call);
    batch.sizes.push_back(entry.size());
    batch.entries.push_back(std::move(entry));
    batch.answers.push_back(std::move(queue_.front().answer));
    queue_.pop_front();
  }
  return batch;
}

Task<void> Submitter::propose(Batch batch) {
  // Outcomes find their callers by their order alone.
  MENDFS_ASSERT(batch.answers.size() == batch.entries.size());
  Result<void> refused;
  if (member_.is_alone()) refused = co_await member_.make_room(std::move(batch.sizes));
  if (refused.code() == ErrorCode::NoSpace)
    refused = disk_is_full(refused.error().message);
  else if (!refused.ok())
    fail(refused.error());
  if (failure()) refused = unavailable();
  if (refused.ok()) {
    // This comes first, because nothing forbids a store to end before Member::propose() returns.
    under_way_.insert(under_way_.end(), batch.answers.begin(), batch.answers.end());
    last_calls_ = std::move(batch.calls);
    const Result<LogIndex> proposed = member_.propose(std::move(batch.entries));
    if (proposed.ok()) co_return;
    under_way_.erase(under_way_.end() - std::ssize(batch.answers), under_way_.end());
    refused = proposed.error();
  }
  for (const Answer& answer : batch.answers) answer.set(refused.error());
}

/// While this metaserver leads, all commands come from here.
void Submitter::on_applied(raft::EntryId entry, const Command& command, Outcome outcome) {
  const Affects affects = traits_of(command.body).affects;
  if (affects != Affects::Files) ++cluster_version_;
  if (affects == Affects::Retention) last_reprieve_ = entry.index;
  if (entry.term != term_ || under_way_.empty()) return;  // another one leads
  tell_feed(entry.index, command, outcome);
  under_way_.front().set(std::move(outcome));
  under_way_.pop_front();
  if (!queue_.empty()) news_.notify_all();
}

void Submitter::on_failed() { news_.notify_all(); }

void Submitter::tell_feed(LogIndex index, const Command& command, const Outcome& outcome) {
  const protocol::CallHeader* call = call_of(command);
  const SessionId origin = call != nullptr ? call->session : SessionId{};
  // Nobody waits for a request that the metaserver has made itself.
  const bool is_own_request = call != nullptr && origin.is_zero();
  feed_.add(index, origin, outcome.touched, traits_of(command.body).announce == Announce::AtOnce && !is_own_request);
  const InodeNumber inode = answered_inode(command.body);
  if (call != nullptr && inode != 0) feed_.audience().tell(origin, inode, index);
}

}  // namespace mendfs::metaserver
