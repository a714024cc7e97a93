#include "client/ops/locks.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "client/base/retry.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

using protocol::ByteSpan;
using protocol::FileLock;
using protocol::FileLocks;
using protocol::LockKind;
using protocol::LockOwner;
using protocol::LockResult;
using protocol::LockType;

struct Locks::Question {
  LockWish wish;
  std::uint64_t wait = 0;  // the number by which the metaserver knows the wait
  bool is_wanted = true;   // somebody waits for the answer
  std::optional<Result<LockOutcome>> outcome;
  FileLocks before;  // what the owner had of the bytes when they were granted
};

/// While it lives, nobody else takes or releases locks on the file: what its owners have is about to change.
class Locks::Unsettled {
 public:
  explicit Unsettled(Locked file) : file_(std::move(file)) { ++file_->unsettled; }
  Unsettled(const Unsettled&) = delete;
  Unsettled& operator=(const Unsettled&) = delete;
  ~Unsettled() {
    --file_->unsettled;
    file_->changed.notify_all();
  }

 private:
  const Locked file_;
};

/// Lives in the frame of whoever waits for the answer.
class Locks::Asker {
 public:
  Asker(Locks& locks, Locked file, std::shared_ptr<Question> question)
      : locks_(locks), file_(std::move(file)), question_(std::move(question)) {}
  Asker(const Asker&) = delete;
  Asker& operator=(const Asker&) = delete;
  ~Asker() {
    if (has_answer) return;
    question_->is_wanted = false;
    locks_.scope_.spawn(locks_.give_up(file_, question_));
  }
  bool has_answer = false;

 private:
  Locks& locks_;
  const Locked file_;
  const std::shared_ptr<Question> question_;
};

Locks::Locks(Mount& mount, Writer& writer, Reporter& reporter, Handles& handles)
    : mount_(mount), writer_(writer), reporter_(reporter), handles_(handles), calls_(mount, reporter, [this] {
        std::vector<protocol::ClaimedFile> held;
        for (const auto& [inode, file] : files_)
          if (!file->held.is_empty()) held.push_back({inode, file->held.all()});
        return held;
      }) {}

Locks::Locked Locks::file_of(InodeNumber inode) {
  Locked& file = files_[inode];
  if (file == nullptr) file = std::make_shared<LockedFile>(mount_.loop, inode);
  return file;
}

Task<void> Locks::until_settled(Locked file) {
  while (file->unsettled > 0) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
}

std::size_t Locks::count() const {
  std::size_t count = 0;
  for (const auto& [inode, file] : files_) count += file->held.count();
  return count;
}

Task<Result<LockOutcome>> Locks::lock(LockWish wish) {
  const Locked file = file_of(wish.inode);
  co_await until_settled(file);
  const LockOwner owner = wish.lock.owner;
  const bool upgrades =
      wish.lock.type == LockType::Exclusive && has_type(file->held.of(owner, wish.lock.bytes), LockType::Shared);
  if (upgrades && owner.kind == LockKind::Flock) {
    // flock(2) gives the old lock up before it waits for the new one: else two that share it would wait for ever.
    LockWish at_once = wish;
    at_once.waits = false;
    const Result<LockOutcome> outcome = co_await ask(file, std::move(at_once));
    if (!outcome || *outcome != LockOutcome::Taken) co_return outcome;
    const Result<LockOutcome> released = co_await unlock(wish.inode, owner, ByteSpan{});
    if (!released) co_return released;
    if (!wish.waits) co_return outcome;
  }
  co_return co_await ask(file, std::move(wish));
}

Task<Result<LockOutcome>> Locks::ask(Locked file, LockWish wish) {
  auto question = std::make_shared<Question>();
  question->wait = ++last_wait_;
  question->wish = std::move(wish);
  Asker asker(*this, file, question);
  // By itself: a lock that is granted must be known here, whoever still waits for it.
  scope_.spawn(answer(file, question));
  while (!question->outcome) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
  asker.has_answer = true;
  co_return *question->outcome;
}

Task<void> Locks::answer(Locked file, std::shared_ptr<Question> question) {
  const Result<LockOutcome> outcome = co_await take(file, question);
  question->outcome = outcome;
  file->changed.notify_all();
}

Task<Result<LockOutcome>> Locks::take(Locked file, std::shared_ptr<Question> question) {
  Retry retry(mount_.loop);
  while (question->is_wanted) {
    const bool is_limited = question->wish.lock.owner.kind != LockKind::Append;
    if (is_limited && count() >= protocol::kLocksPerMountMax) co_return LockOutcome::TooMany;
    const Result<LockResult> result = co_await try_to_take(file, question);
    if (!result) co_return result.error();
    if (*result == LockResult::Granted) co_return LockOutcome::Granted;
    if (*result == LockResult::TooMany) co_return LockOutcome::TooMany;
    if (*result == LockResult::NotYet) {
      co_await retry.pause();
      continue;
    }
    if (!question->wish.waits) co_return LockOutcome::Taken;
    protocol::AwaitLockRequest request;
    request.inode = file->inode;
    request.lock = question->wish.lock;
    request.wait = question->wait;
    std::function<bool()> is_over = [question] { return !question->is_wanted; };
    const LockCalls::News news = co_await calls_.wait(std::move(request), std::move(is_over));
    if (news == LockCalls::News::Deadlock) co_return LockOutcome::Deadlock;
  }
  co_return LockOutcome::Taken;
}

Task<Result<LockResult>> Locks::try_to_take(Locked file, std::shared_ptr<Question> question) {
  FileLock lock = question->wish.lock;
  const bool shares =
      lock.type == LockType::Shared && has_type(file->held.of(lock.owner, lock.bytes), LockType::Exclusive);
  std::uint64_t changes = file->changes_told;
  if (shares) changes = co_await deliver(file->inode);
  protocol::LockRequest request;
  request.inode = file->inode;
  request.lock = lock;
  request.has_written = changes != file->changes_told;
  request.known = file->known.index;
  request.known_epoch = file->known.epoch;
  if (const std::optional<protocol::NameState> name = mount_.cache.name_of(file->inode)) {
    request.parent = name->parent;
    request.name = name->name;
  }
  file->held.begin_question();
  const auto answer = co_await calls_.change(std::move(request));
  file->held.end_question();
  if (!answer) co_return answer.error();
  if (answer->reply.result != LockResult::Granted) co_return answer->reply.result;
  file->changes_told = changes;
  if (lock.owner.kind != LockKind::Append) {
    file->handles[lock.owner].insert(question->wish.handle);
    used_[question->wish.handle] = file->inode;
  }
  question->before = file->held.of(lock.owner, lock.bytes);
  lock.since = mount_.loop.wall_now();
  file->held.record(answer->change.index, lock);
  const Change as_of{answer->change.epoch, answer->as_of};
  if (lock.owner.kind == LockKind::Append) {
    if (answer->reply.is_changed_elsewhere) learn_end(answer->reply.attributes, as_of);
    co_return LockResult::Granted;
  }
  if (answer->reply.is_changed_elsewhere) co_await forget_cached(file, answer->reply.attributes, as_of);
  file->known = std::max(file->known, as_of);
  co_return LockResult::Granted;
}

/// Nobody waits for the lock any more: it is not taken, or given back.
Task<void> Locks::give_up(Locked file, std::shared_ptr<Question> question) {
  const Unsettled unsettled(file);
  if (!question->outcome && question->wish.waits) co_await calls_.end_wait(question->wait);
  while (!question->outcome) {
    auto changed = file->changed.next();
    (void)co_await changed;
  }
  if (*question->outcome && **question->outcome == LockOutcome::Granted) co_await undo(file, question);
}

/// The owner gets back what they had before.
Task<void> Locks::undo(Locked file, std::shared_ptr<Question> question) {
  const FileLock& granted = question->wish.lock;
  FileLocks new_bytes = {granted};
  for (const FileLock& had : question->before) {
    protocol::release(new_bytes, granted.owner, had.bytes);
    if (had.type == granted.type) continue;
    auto restoring = std::make_shared<Question>();
    restoring->wish = question->wish;
    restoring->wish.lock = had;
    restoring->wish.waits = false;
    const Result<LockOutcome> restored = co_await take(file, restoring);
    // It was exclusive, and somebody else shares it by now.
    if (!restored || *restored != LockOutcome::Granted) tell_of_loss(*file, granted.owner);
  }
  for (const FileLock& lock : new_bytes) (void)co_await release_bytes(file, granted.owner, lock.bytes);
  // The handle may have been closed meanwhile, and would never be taken off the list.
  if (question->before.empty()) file->handles[granted.owner].erase(question->wish.handle);
  if (file->handles[granted.owner].empty()) file->handles.erase(granted.owner);
}

Task<Result<LockOutcome>> Locks::unlock(InodeNumber inode, LockOwner owner, ByteSpan bytes) {
  const auto found = files_.find(inode);
  if (found == files_.end()) co_return LockOutcome::Granted;
  auto [promise, future] = make_promise<Result<LockOutcome>>(mount_.loop);
  // The lock of a process that is being killed must end, too.
  scope_.spawn(release_by_itself(found->second, owner, bytes, promise));
  co_return co_await future;
}

Task<void> Locks::release_by_itself(Locked file, LockOwner owner, ByteSpan bytes, Promise<Result<LockOutcome>> done) {
  co_await until_settled(file);
  done.set(co_await release_bytes(file, owner, bytes));
}

Task<Result<LockOutcome>> Locks::release_bytes(Locked file, LockOwner owner, ByteSpan bytes) {
  if (file->held.of(owner, bytes).empty()) co_return LockOutcome::Granted;
  const bool splits = file->held.count_without(owner, bytes) > file->held.count();
  if (splits && count() >= protocol::kLocksPerMountMax) co_return LockOutcome::TooMany;
  co_return co_await tell_released(file, owner, bytes);
}

Task<Result<LockOutcome>> Locks::tell_released(Locked file, LockOwner owner, ByteSpan bytes) {
  const Unsettled unsettled(file);
  const std::uint64_t changes = co_await deliver(file->inode);
  protocol::UnlockRequest request;
  request.inode = file->inode;
  request.owner = owner;
  request.bytes = bytes;
  request.has_written = changes != file->changes_told;
  file->held.begin_question();
  const auto answer = co_await calls_.change(std::move(request));
  file->held.end_question();
  if (!answer) co_return answer.error();
  file->changes_told = changes;
  FileLock released;
  released.owner = owner;
  released.type = LockType::None;
  released.bytes = bytes;
  file->held.record(answer->change.index, released);
  co_return LockOutcome::Granted;
}

bool Locks::has(InodeNumber inode, const LockOwner& owner) const {
  const auto found = files_.find(inode);
  return found != files_.end() && !found->second->held.of(owner, {}).empty();
}

void Locks::disown(InodeNumber inode, const LockOwner& owner) { scope_.spawn(release_unknown(file_of(inode), owner)); }

Task<void> Locks::release_unknown(Locked file, LockOwner owner) {
  co_await until_settled(file);
  if (file->held.of(owner, {}).empty()) (void)co_await tell_released(file, owner, ByteSpan{});
}

Task<Result<std::optional<FileLock>>> Locks::test(InodeNumber inode, FileLock lock) {
  if (lock.type == LockType::None) {
    const FileLocks own = file_of(inode)->held.of(lock.owner, lock.bytes);
    co_return own.empty() ? std::optional<FileLock>() : std::optional(own.front());
  }
  protocol::TestLockRequest request;
  request.inode = inode;
  request.lock = lock;
  const auto answer = co_await mount_.meta.call(std::move(request), inode);
  if (!answer) co_return answer.error();
  std::optional<FileLock> found = answer->reply.lock;
  // A process of another machine, which has no number here.
  if (found && found->owner.session != mount_.meta.session()) found->pid = 0;
  co_return found;
}

bool Locks::has_locks(InodeNumber inode, std::uint64_t process) const {
  const auto found = files_.find(inode);
  return found != files_.end() && found->second->handles.contains({{}, process, LockKind::Posix});
}

Task<void> Locks::end_locks(InodeNumber inode, std::uint64_t process) {
  if (!has_locks(inode, process)) co_return;
  const LockOwner owner{{}, process, LockKind::Posix};
  files_.at(inode)->handles.erase(owner);
  (void)co_await unlock(inode, owner, ByteSpan{});
}

void Locks::release(HandleId handle) {
  const auto used = used_.extract(handle);
  const auto found = used.empty() ? files_.end() : files_.find(used.mapped());
  if (found == files_.end()) return;
  const Locked file = found->second;
  // Owners that have no other handle are open file descriptions: a process has said before that it closes the file.
  std::vector<LockOwner> ended;
  for (auto& [owner, handles] : file->handles)
    if (handles.erase(handle) > 0 && handles.empty()) ended.push_back(owner);
  for (const LockOwner& owner : ended) file->handles.erase(owner);
  scope_.spawn(release_all(file, std::move(ended)));
}

Task<void> Locks::release_all(Locked file, std::vector<LockOwner> owners) {
  for (const LockOwner& owner : owners) (void)co_await release_bytes(file, owner, ByteSpan{});
}

void Locks::forget_unused() {
  std::erase_if(files_, [](const auto& entry) {
    const Locked& file = entry.second;
    return file.use_count() == 1 && file->held.is_empty() && file->handles.empty();
  });
}

void Locks::tell_of_loss(const LockedFile& file, const LockOwner& owner) {
  const auto handles = file.handles.find(owner);
  if (handles == file.handles.end()) return;
  for (const HandleId handle : handles->second) handles_.record_lost_lock(handle);
  mount_.hooks.invalidate(file.inode);  // or they could go on reading what the kernel has
}

void Locks::lose_all() {
  for (const auto& [inode, file] : files_) {
    const File open = mount_.inodes.find(inode);
    if (open != nullptr && has_type(file->held.all(), LockType::Exclusive))
      writer_.drop(open, Error{ErrorCode::Io, "the lock under which it was written was lost with the session"});
    for (const FileLock& lock : file->held.all()) tell_of_loss(*file, lock.owner);
    file->held.clear();
  }
  claim_all();
}

void Locks::break_locks(const std::vector<InodeNumber>& inodes) {
  for (const InodeNumber inode : inodes) {
    const auto found = files_.find(inode);
    // The metaserver has locks of ours that we do not know.
    if (found == files_.end() || found->second->held.is_empty()) return claim_all();
    std::set<LockOwner> owners;
    for (const FileLock& lock : found->second->held.all())
      if (lock.owner.kind != LockKind::Append) owners.insert(lock.owner);
    for (const LockOwner& owner : owners) tell_of_loss(*found->second, owner);
    scope_.spawn(release_all(found->second, {owners.begin(), owners.end()}));
  }
}

}  // namespace mendfs::client
