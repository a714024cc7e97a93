#include "tests/sim/cluster/lock_worker.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "env/future.h"

namespace mendfs::sim {

using namespace std::chrono_literals;

LockProgram::LockProgram(Env& env, client::Options mount, Journal& journal, bool makes_file)
    : env_(env), mount_(std::move(mount)), journal_(journal), random_(env.random.next()) {
  scope_.spawn(live(makes_file));
}

LockProgram::~LockProgram() {
  scope_.cancel_all();
  for (const auto& holder : journal_.locked.holders)
    if (holder->mount == this) holder->has_lost = true;
  std::erase_if(journal_.locked.holders, [this](const auto& holder) { return holder->mount == this; });
  if (filesystem_ == nullptr) return;
  journal_.locked.granted_here += filesystem_->counters().locks_granted_here;
  journal_.locked.recalls += filesystem_->counters().recalls;
  filesystem_.reset();
}

client::Hooks LockProgram::hooks() {
  client::Hooks kernel;
  kernel.invalidate = [this](InodeNumber) { drop_page(); };
  kernel.forget_pages = [this](InodeNumber, const std::function<void()>& when_done) {
    drop_page();
    when_done();
  };
  return kernel;
}

void LockProgram::drop_page() {
  page_.reset();
  ++drops_;
}

Task<void> LockProgram::live(bool makes_file) {
  for (;;) {
    filesystem_ = std::make_unique<client::Filesystem>(env_.loop, env_.network, env_.random, env_.log, mount_, hooks());
    const Result<void> mounted = co_await filesystem_->mount();
    if (mounted.ok()) break;
    co_await sleep_for(env_.loop, 100ms);
  }
  if (makes_file && journal_.locked.inode == 0) co_await make();
  while (journal_.locked.inode == 0) co_await sleep_for(env_.loop, 50ms);
  for (std::uint64_t number = random_.between(1, 2); number > 0; --number) {
    Process process;
    process.owner.number = number;
    ++working_;
    scope_.spawn(work(process));
  }
  while (working_ > 0) {
    co_await sleep_for(env_.loop, std::chrono::milliseconds(random_.between(50, 700)));
    rests_until_ = env_.loop.now() + std::chrono::milliseconds(random_.below(3000));
    co_await sleep_until(env_.loop, rests_until_);
  }
  doing_ = "unmounting";
  co_await filesystem_->unmount(env_.loop.now() + 5s);
  const client::Counters counters = filesystem_->counters();
  journal_.locked.granted_here += counters.locks_granted_here;
  journal_.locked.recalls += counters.recalls;
  filesystem_.reset();
  doing_ = "done";
  finished_ = true;
}

Task<void> LockProgram::make() {
  protocol::MakeRequest request;
  request.parent = kRootInode;
  request.name = "locked";
  request.mode = 0100644;
  client::OpenFlags flags;
  flags.write = true;
  const Result<client::Opened> made = co_await filesystem_->create(std::move(request), flags);
  if (!made.ok()) co_return journal_.fail("the locked file cannot be made: " + made.error().message);
  (void)co_await write(made->handle, 0);
  filesystem_->release(made->handle);
  journal_.locked.inode = made->attributes.inode;
}

Task<void> LockProgram::work(Process process) {
  while (!is_stopping_ && journal_.failure.empty()) {
    co_await step(&process);
    if (random_.one_in(12)) co_await close(&process);
    const Time next = env_.loop.now() + std::chrono::milliseconds(random_.below(200));
    co_await sleep_until(env_.loop, std::max(next, rests_until_));
  }
  co_await close(&process);
  --working_;
}

Task<void> LockProgram::close(Process* process) {
  if (!process->handle) co_return;
  co_await filesystem_->end_locks(journal_.locked.inode, process->owner.number);
  filesystem_->release(*process->handle);
  process->handle.reset();
}

Task<void> LockProgram::step(Process* process) {
  Journal::Locked& file = journal_.locked;
  if (!process->handle) {
    doing_ = "opening";
    client::OpenFlags flags;
    flags.write = true;
    const Result<client::Opened> opened = co_await filesystem_->open(file.inode, flags);
    if (!opened.ok()) co_return journal_.fail("the locked file cannot be opened: " + opened.error().message);
    process->handle = opened->handle;
    process->opened_at = env_.loop.now();
    journal_.see_layout(file.inode, opened->attributes.layout);
  }
  client::LockWish wish;
  wish.handle = *process->handle;
  wish.inode = file.inode;
  wish.lock.owner = process->owner;
  wish.lock.type = random_.one_in(2) ? protocol::LockType::Shared : protocol::LockType::Exclusive;
  wish.waits = random_.one_in(2);
  doing_ = "locking";
  const Time asked = env_.loop.now();
  const Result<client::LockOutcome> outcome = co_await filesystem_->lock(wish);
  if (!outcome.ok()) co_return journal_.fail("a lock fails: " + outcome.error().message);
  if (*outcome == client::LockOutcome::Taken && !wish.waits) co_return;
  if (*outcome != client::LockOutcome::Granted) co_return journal_.fail("a lock is refused");
  ++file.grants;
  const auto holder = std::make_shared<Journal::Locked::Holder>();
  holder->mount = this;
  holder->is_exclusive = wish.lock.type == protocol::LockType::Exclusive;
  for (const auto& other : file.holders) {
    if (!holder->is_exclusive && !other->is_exclusive) continue;
    // The metaserver's answer may be late. A mount that grants a lock by itself has no such excuse.
    file.overlaps.emplace_back(env_.loop.now() == asked ? other : holder, other);
    holder->is_beside_other = other->is_beside_other = true;
  }
  file.holders.push_back(holder);
  co_await use(process, holder);
  std::erase(file.holders, holder);
  for (const auto& [one, other] : file.overlaps)
    if (one->has_lost == false && other->has_lost == false) journal_.fail("two processes had the lock at once");
  doing_ = "unlocking";
  if (holder->is_exclusive && process->handle && random_.one_in(3)) {
    // Without an fsync, and the file grows.
    client::PreparedWrite more = client::prepare_write(
        sizeof file.written + file.grants, Buffer::copy_of(bytes_of("+")), client::block_size_of(wish.handle));
    (void)co_await filesystem_->write(wish.handle, std::move(more));
  }
  const bool is_alone = working_ == 1 && process->handle;
  (void)co_await filesystem_->unlock(file.inode, process->owner, protocol::ByteSpan());
  if (!is_alone || filesystem_->counters().bytes_queued == 0) co_return;
  const bool has_lost = co_await has_lost_lock(wish.handle);
  if (!has_lost) journal_.fail("a lock was released before the bytes written under it were stored");
}

Task<void> LockProgram::use(Process* process, std::shared_ptr<Journal::Locked::Holder> holder) {
  Journal::Locked& file = journal_.locked;
  const client::HandleId handle = *process->handle;
  doing_ = "working under the lock";
  const std::uint64_t synced = file.synced;
  const Result<std::uint64_t> found = co_await read(handle);
  const bool is_wrong = found && (*found < synced || *found > file.written);
  Result<void> done = found.ok() ? Result<void>() : found.error();
  if (found && holder->is_exclusive) {
    const std::uint64_t number = ++file.written;
    const Time begun = env_.loop.now();
    done = co_await write(handle, number);
    if (done.ok()) process->synced_at = begun;
    if (done.ok()) file.synced = std::max(file.synced, number);
    // Only the sentence tells the EIO of its fsync from others.
    if (!done.ok() && done.error().message.starts_with("every server that held") &&
        file.all_reset_at < process->synced_at &&
        journal_.excuse_lost_index(done.code(), ranges_of(file.layouts), process->synced_at)) {
      process->synced_at = env_.loop.now();
      done = {};
    }
  }
  // Long enough for a recall to find the lock held.
  if (random_.one_in(3)) co_await sleep_for(env_.loop, std::chrono::milliseconds(random_.below(300)));
  holder->has_lost = false;
  if (!is_wrong && done.ok() && !holder->is_beside_other) co_return;
  holder->has_lost.reset();
  const bool has_lost = co_await has_lost_lock(handle);
  holder->has_lost = has_lost;
  if (is_wrong && !has_lost)
    journal_.fail(fmt::format("the locked file says {}, not {} to {}", *found, synced, file.written));
  if (!done.ok() && !has_lost) judge(done.error(), *process);
  // specification/faults.md: "Each descriptor through which a lost lock was taken returns EIO [...] Breaking a lock
  // with `locks.break` has the same effect."
  if (!has_lost) co_return;
  if (!journal_.excuse(file.broken_until >= process->opened_at, "a lock was broken") &&
      !journal_.excuse(journal_.troubled_until >= process->opened_at, "a lock was lost with its session"))
    journal_.fail("a lock was lost although all is well");
  std::erase(file.holders, holder);
  co_await close(process);
}

/// A call has failed under a lock that is still held.
void LockProgram::judge(const Error& error, const Process& process) {
  const Journal::Locked& file = journal_.locked;
  const Ranges ranges = ranges_of(file.layouts, {{0, sizeof file.written + file.grants + 1}});
  if (journal_.excuse_no_space(error.code, ranges, process.opened_at) ||
      journal_.excuse_away_copy(error.code, ranges, process.opened_at))
    return;
  // specification/faults.md: "The mount then drops the writes that it had queued under exclusive locks", also under
  // that of its other process. Only the sentence tells this EIO from others.
  const bool may_be_dropped = std::max(file.broken_until, journal_.troubled_until) >= process.opened_at;
  if (journal_.excuse(may_be_dropped && error.message.starts_with("the lock under which"),
                      "a write was dropped with another process's lock"))
    return;
  // specification/faults.md: "The next fsync returns EIO for the lost writes."
  if (!journal_.excuse(error.code == ErrorCode::Io && file.all_reset_at >= process.synced_at,
                       "fsync says EIO after all holders of a block lost power"))
    journal_.fail(fmt::format("the locked file fails with {} ({})", to_string(error.code), error.message));
}

/// A mount that has lost its session hears of it with its next question.
Task<bool> LockProgram::has_lost_lock(client::HandleId handle) {
  (void)co_await filesystem_->statfs();
  const Result<Buffer> nothing = co_await filesystem_->read(handle, 0, 0);
  co_return !nothing.ok();
}

Task<Result<std::uint64_t>> LockProgram::read(client::HandleId handle) {
  if (page_) co_return *page_;
  const std::uint64_t drops = drops_;
  std::uint64_t number = 0;
  const Result<Buffer> bytes = co_await filesystem_->read(handle, 0, sizeof number);
  if (!bytes.ok()) co_return bytes.error();
  if (bytes->size() == sizeof number) std::memcpy(&number, bytes->data(), sizeof number);
  if (drops == drops_) page_ = number;
  co_return number;
}

Task<Result<void>> LockProgram::write(client::HandleId handle, std::uint64_t number) {
  std::string text(sizeof number, '\0');
  std::memcpy(text.data(), &number, sizeof number);
  client::PreparedWrite bytes =
      client::prepare_write(0, Buffer::copy_of(bytes_of(text)), client::block_size_of(handle));
  page_ = number;
  const Result<std::uint32_t> written = co_await filesystem_->write(handle, std::move(bytes));
  Result<void> synced = written.ok() ? Result<void>() : written.error();
  if (written.ok()) synced = co_await filesystem_->fsync(handle, true);
  if (!synced.ok()) drop_page();
  co_return synced;
}

}  // namespace mendfs::sim
