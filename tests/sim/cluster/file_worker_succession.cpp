// The worker of the user's mount is upgraded or killed. The oracles are told nothing of that, unless bytes were queued
// at a kill and a handle says so.
#include <fmt/core.h>

#include "client/state/notes.h"
#include "tests/sim/cluster/file_worker.h"
#include "tests/sim/world/world.h"

namespace mendfs::sim {

Task<bool> FileWorker::change_worker(KeptMount& kept) {
  co_await sleep_for(loop_, std::chrono::microseconds(random_.below(random_.one_in(2) ? 3'000 : 100'000)));
  if (options_.kills_workers && (!options_.upgrades_workers || random_.one_in(2))) {
    if (random_.one_in(2)) co_return co_await kill_worker(kept);
    Mine& mine = mine_[random_.below(mine_.size())];
    if (!mine.is_known()) co_return co_await kill_worker(kept);
    if (random_.one_in(2)) co_return co_await kill_worker_in_change(kept, mine);
    co_return co_await kill_worker_in_call(kept, mine);
  }
  begin("upgrading the mount");
  const bool has_handed_over = co_await kept.hand_over();
  if (!has_handed_over) co_return true;
  ++journal_.worker_upgrades;
  co_return co_await start_next_worker(kept);
}

Task<std::optional<bool>> FileWorker::break_off(Task<bool> step) {
  std::optional<bool> answer;
  Scope scope;
  scope.spawn(detail::keep_result(std::move(step), &answer));
  co_await sleep_for(loop_, std::chrono::microseconds(random_.below(random_.one_in(2) ? 300 : 3'000)));
  scope.cancel_all();
  co_return answer;
}

/// In one that changes nothing, so the kernel sends it to the next worker again.
Task<bool> FileWorker::kill_worker_in_call(KeptMount& kept, Mine& mine) {
  const std::uint64_t kind = random_.below(4);
  const auto call = [&] {
    if (kind == 0) return read(mine);
    return kind == 1 ? flush(mine) : sync(mine);
  };
  const std::optional<bool> answer = co_await break_off(call());
  if (!answer.value_or(true)) co_return false;
  const bool goes_on = co_await kill_worker(kept);
  if (!goes_on || answer.has_value() || !mine.is_known()) co_return goes_on;
  begin("repeating its call");
  co_return co_await call();
}

/// A write or a truncate fails with EIO, done or not. The user repeats it, so the oracle need not excuse anything.
Task<bool> FileWorker::kill_worker_in_change(KeptMount& kept, Mine& mine) {
  const bool is_write = random_.one_in(3);
  const std::uint64_t place = random_.below(options_.file_size_max);
  const auto byte = static_cast<char>(random_.between(1, 255));
  const std::string bytes(random_.between(1, options_.file_size_max / 3), byte);
  const auto call = [&] { return is_write ? write_at(mine, place, bytes) : truncate_to(mine, place); };
  const client::HandleId handle = mine.handle;
  const std::optional<bool> answer = co_await break_off(call());
  if (!answer.value_or(true)) co_return false;
  const bool goes_on = co_await kill_worker(kept);
  mine.file->changing = false;
  const bool was_cut_off = mine.handle != handle || mine.gone || mine.lost_bytes;
  if (!goes_on || answer.has_value() || was_cut_off) co_return goes_on;
  begin("repeating its change");
  co_return co_await call();
}

Task<bool> FileWorker::kill_worker(KeptMount& kept) {
  begin("killing the worker of the mount");
  ++journal_.worker_kills;
  // specification/files.md: EIO is allowed if "bytes of a file were still in the worker's memory". The ledger's word
  // alone is not enough.
  auto notes = *kept.ledger().read<client::FileNote>();
  const bool has_queued = filesystem_.counters().bytes_queued > 0;
  for (Mine& mine : mine_) {
    mine.has_lost_queue =
        notes[mine.file->inode].has_queued && !mine.unsettled.empty() && (has_queued || may_have_given_up(mine));
    // specification/files.md: "A loss of data was being reported [...] The same loss may be reported a second time."
    if (mine.reported == ErrorCode::Ok || loop_.now() >= mine.reported_at + 1ms) continue;
    mine.close_errors.insert(mine.reported);
    mine.may_report_again = true;
  }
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
    if (!mine.has_lost_queue)
      journal_.fail(fmt::format("{}: {} had nothing queued, and is cut off", name_, mine.file->name));
    const bool is_open = co_await open_after_loss(mine);
    if (!is_open) co_return false;
  }
  for (Mine& mine : mine_) mine.has_lost_queue = false;
  co_return journal_.failure.empty();
}

Task<bool> FileWorker::open_after_loss(Mine& mine) {
  Journal::File& file = *mine.file;
  begin("opening " + file.name + " after a loss");
  file.was_cut_off = true;
  if (journal_.has_lost_all_copies(file)) file.model.lose_owed_size();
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
