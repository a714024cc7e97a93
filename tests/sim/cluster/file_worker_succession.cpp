// The worker of the user's mount is upgraded or killed. The oracles are told nothing of that, unless bytes were queued
// at a kill and a handle says so.
#include <fmt/core.h>

#include "tests/sim/cluster/file_worker.h"
#include "tests/sim/world/world.h"

namespace mendfs::sim {

Task<bool> FileWorker::change_worker(KeptMount& kept) {
  co_await sleep_for(loop_, std::chrono::microseconds(random_.below(random_.one_in(2) ? 3'000 : 100'000)));
  if (options_.kills_workers && (!options_.upgrades_workers || random_.one_in(2))) {
    if (random_.one_in(2)) co_return co_await kill_worker(kept);
    co_return co_await kill_worker_in_call(kept, mine_[random_.below(mine_.size())]);
  }
  begin("upgrading the mount");
  const bool has_handed_over = co_await kept.hand_over();
  if (!has_handed_over) co_return true;
  ++journal_.worker_upgrades;
  co_return co_await start_next_worker(kept);
}

/// In one that changes nothing, so the kernel sends it to the next worker again.
Task<bool> FileWorker::kill_worker_in_call(KeptMount& kept, Mine& mine) {
  const auto is_known = [&mine] {
    return !mine.gone && !mine.lost_bytes && !mine.file->in_doubt && !mine.file->growth_in_doubt;
  };
  if (!is_known()) co_return co_await kill_worker(kept);
  const std::uint64_t kind = random_.below(4);
  const auto call = [&] {
    if (kind == 0) return read(mine);
    return kind == 1 ? flush(mine) : sync(mine);
  };
  std::optional<bool> answer;
  Scope scope;
  scope.spawn(detail::keep_result(call(), &answer));
  co_await sleep_for(loop_, std::chrono::microseconds(random_.below(random_.one_in(2) ? 300 : 3'000)));
  scope.cancel_all();
  if (!answer.value_or(true)) co_return false;
  const bool goes_on = co_await kill_worker(kept);
  if (!goes_on || answer.has_value() || !is_known()) co_return goes_on;
  begin("repeating its call");
  co_return co_await call();
}

Task<bool> FileWorker::kill_worker(KeptMount& kept) {
  begin("killing the worker of the mount");
  ++journal_.worker_kills;
  const auto is_cutting_off = [this](const Mine& mine) { return may_have_given_up(mine); };
  has_lost_queue_ = filesystem_.counters().bytes_queued > 0 || std::ranges::any_of(mine_, is_cutting_off);
  return start_next_worker(kept);
}

Task<bool> FileWorker::start_next_worker(KeptMount& kept) {
  if (options_.kills_workers && random_.one_in(4)) {
    // The next one dies too, while it takes over.
    ++journal_.worker_kills;
    std::optional<Result<void>> unheard;
    Scope scope;
    scope.spawn(detail::keep_result(kept.start_worker(), &unheard));
    co_await sleep_for(loop_, std::chrono::microseconds(random_.below(50'000)));
  }
  const Result<void> started = co_await kept.start_worker();
  if (!started.ok()) journal_.fail(fmt::format("{}: no worker takes over: {}", name_, started.error().message));
  for (Mine& mine : mine_) {
    const Result<Buffer> nothing = co_await filesystem_.read(mine.handle, 0, 0);
    if (nothing.code() != ErrorCode::Io || mine.gone) continue;
    if (!has_lost_queue_ || mine.unsettled.empty())
      journal_.fail(fmt::format("{}: {} had nothing queued, and is cut off", name_, mine.file->name));
    const bool is_open = co_await open_after_loss(mine);
    if (!is_open) co_return false;
  }
  has_lost_queue_ = false;
  co_return journal_.failure.empty();
}

Task<bool> FileWorker::open_after_loss(Mine& mine) {
  Journal::File& file = *mine.file;
  begin("opening " + file.name + " after a loss");
  if (journal_.has_lost_all_copies(file)) file.model.lose_told_size(0);
  may_have_given_up(mine) ? file.model.give_up() : file.model.lose_writer();
  mine.lost_bytes = true;
  mine.fsync_at = Time::max();
  (void)co_await filesystem_.flush(mine.handle);
  // Until its size is recovered.
  for (;;) {
    const Result<client::Opened> opened = co_await filesystem_.open_found(file.inode, client::OpenFlags());
    if (!opened.ok()) co_return failed(mine, "open", opened.error());
    filesystem_.release(opened->handle);
    if (!opened->is_written_elsewhere) break;
    co_await sleep_for(loop_, 200ms);
  }
  const client::HandleId cut_off = mine.handle;
  const bool is_open = co_await open(mine);
  if (!is_open || mine.gone) co_return is_open;
  filesystem_.release(cut_off);
  co_return co_await learn_size(mine);
}

}  // namespace mendfs::sim
