#include "client/write/syncer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/rare.h"
#include "client/base/retry.h"
#include "protocol/common/timing.h"

namespace mendfs::client {
namespace {

/// Whether the server has been a holder ever since the write. A list begins a term, so one with a number above the
/// write's term has come since.
bool has_stayed(const HolderList* list, Slot slot, std::uint64_t term) {
  if (list == nullptr || list->number <= term) return true;
  const Holder* const holder = list->find(slot);
  return holder != nullptr && holder->since <= term;
}

bool is_kept(const protocol::HolderPosition& written, const protocol::SyncReply& reply) {
  if (written.generation != reply.durable.generation) return false;
  if (written.boot == reply.durable.boot) return written.position <= reply.durable.position;
  // The machine has restarted since. What was needed may have been on its device by then.
  return std::any_of(reply.earlier.begin(), reply.earlier.end(), [&](const protocol::EarlierLife& life) {
    return life.boot == written.boot && written.position <= life.kept_until;
  });
}

bool is_kept_by(Slot slot, const UnsyncedPart& part, const protocol::SyncReply& reply) {
  const auto holder = std::ranges::find(part.holders, slot, &protocol::HolderPosition::slot);
  return holder != part.holders.end() && is_kept(*holder, reply);
}

Error lost_unsynced() {
  return {ErrorCode::Io, "every server that held these bytes lost power or had a disk error before they were synced"};
}

/// While the result lives, the mount keeps trying to connect to these servers.
std::vector<protocol::Channel::Use> use_replicas(Servers& servers, Range range) {
  const HolderList* const list = servers.find(range);
  return list == nullptr ? std::vector<protocol::Channel::Use>() : servers.use(*list);
}

Error away() { return {ErrorCode::Unavailable, "the dataserver is offline"}; }

}  // namespace

void Syncer::record_committed(const File& file, const WrittenTerm& written,
                              const std::vector<protocol::HolderPosition>& holders, bool are_durable) {
  file->unsynced_.add({written, holders});
  if (!are_durable) return;
  for (const protocol::HolderPosition& holder : holders) servers_.record_durable(holder);
}

void Syncer::add_needs(const File& file, Needs* needs) {
  for (const UnsyncedPart& part : file->unsynced().parts())
    needs->push_back({file, part, file->unsynced().loss_count()});
}

Syncer::Positions Syncer::positions_of(const Need& need) const {
  Positions positions;
  const HolderList* const list = servers_.find(need.part.written.range);
  // In a ring that has ended nobody takes the place of a dead holder.
  const bool has_ended = servers_.has_ended(need.part.written.range);
  for (const protocol::HolderPosition& holder : need.part.holders) {
    if (has_ended && servers_.is_down(holder.slot)) continue;
    if (has_stayed(list, holder.slot, need.part.written.term)) positions[holder.slot] = holder.position;
  }
  return positions;
}

/// It has not said yet whether it has kept some of these bytes. Nobody needs to know if another sync has ended.
bool Syncer::is_awaited(Slot slot, const Needs& needs) const {
  return std::any_of(needs.begin(), needs.end(), [&](const Need& need) {
    return !need.kept.contains(slot) && need.file->unsynced().has(need.part) && positions_of(need).contains(slot);
  });
}

void Syncer::record_kept(const protocol::SyncReply& reply, Needs* needs) {
  for (Need& need : *needs)
    if (is_kept_by(reply.durable.slot, need.part, reply)) need.kept.insert(reply.durable.slot);
}

Task<Result<void>> Syncer::sync(File file) {
  Needs needs;
  add_needs(file, &needs);
  co_return co_await settle(std::move(needs), Patience::Fsync);
}

void Syncer::sync_in_background(const std::vector<File>& files) {
  background_.cancel_all();
  Needs needs;
  for (const File& file : files) add_needs(file, &needs);
  if (!needs.empty()) background_.spawn(settle_quietly(std::move(needs)));
}

void Syncer::sync_after_return(const std::vector<File>& files) {
  for (const File& file : files) file->unsynced_.doubt();
  sync_in_background(files);
}

bool Syncer::may_be_lost(const OpenFile& file) const {
  const auto is_absent = [this](const protocol::HolderPosition& holder) { return !servers_.is_reachable(holder.slot); };
  return std::ranges::any_of(file.unsynced().parts(), [&](const UnsyncedPart& part) {
    return part.is_in_doubt || std::ranges::any_of(part.holders, is_absent);
  });
}

Task<void> Syncer::settle_quietly(Needs needs) { (void)co_await settle(std::move(needs), Patience::Background); }

Task<Result<void>> Syncer::sync_one_copy(File file) {
  Needs needs;
  add_needs(file, &needs);
  Positions chosen;
  for (const Need& need : needs) {
    const Positions positions = positions_of(need);
    if (positions.empty()) continue;
    const auto up = std::find_if(positions.begin(), positions.end(),
                                 [this](const auto& position) { return servers_.is_reachable(position.first); });
    const auto& [slot, position] = up == positions.end() ? *positions.begin() : *up;
    chosen[slot] = std::max(chosen[slot], position);
  }
  MENDFS_CO_TRY_VOID(co_await sync_logs(std::move(chosen), &needs, Patience::Fsync));
  if (std::none_of(needs.begin(), needs.end(), [](const Need& need) { return need.kept.empty(); }))
    co_return Result<void>{};
  // A chosen server may have lost these bytes, and so may the others.
  rare_branch<"mount: the one copy to sync for a rename is not kept">();
  co_return co_await settle(std::move(needs), Patience::Rename);
}

Task<Result<void>> Syncer::sync_whole_log(Slot slot, Time deadline, std::set<Slot>* synced) {
  protocol::SyncRequest request;
  request.position = UINT64_MAX;
  MENDFS_CO_TRY_VOID(co_await servers_.call(slot, std::move(request), {}, deadline));
  synced->insert(slot);
  co_return Result<void>{};
}

/// A replica that is offline fetches what it has lost from the others when it returns.
bool Syncer::is_range_synced(Range range, const std::set<Slot>& synced) const {
  // The file has migrated, and a migration syncs the new copies.
  if (servers_.has_ended(range)) return true;
  const std::vector<Slot> slots = servers_.slots_of(range);
  return std::ranges::any_of(slots, [&](Slot slot) { return synced.contains(slot); }) &&
         std::ranges::all_of(slots, [&](Slot slot) { return synced.contains(slot) || !servers_.is_reachable(slot); });
}

Task<Result<void>> Syncer::sync_ranges(InodeNumber inode, std::vector<Range> ranges, std::set<Range> fresh,
                                       std::function<bool()> is_superseded) {
  const Duration attempt_max = fresh.empty() ? timing::kDataSyncEvery : timing::kWriteResendAfter;
  // Until then, another replica may return or the failed one may be replaced.
  const Time disk_errors_count_from = loop_.now() + 2 * timing::kDataSyncEvery;
  std::set<Slot> synced;
  std::vector<Slot> awaited;
  Retry retry(loop_, &waits_, "fsync", inode, timeout_,
              [this, &awaited](const std::string& reason) { return servers_.blame(awaited, reason); });
  for (bool is_first = true; !ranges.empty(); is_first = false) {
    if (retry.is_over()) co_return retry.error("not synced in time");
    std::set<Slot> asked;
    for (const Range range : ranges)
      for (const Slot slot : servers_.slots_of(range))
        if (!synced.contains(slot) && (is_first ? servers_.is_reachable(slot) : !servers_.is_down(slot)))
          asked.insert(slot);
    if (!asked.empty()) awaited.assign(asked.begin(), asked.end());
    std::vector<Task<Result<void>>> calls;
    for (const Slot slot : asked) calls.push_back(sync_whole_log(slot, retry.deadline(attempt_max), &synced));
    const std::vector<Result<void>> answers = co_await all_of(loop_, std::move(calls));
    std::set<Slot> broken;
    for (auto slot = asked.begin(); const Result<void>& answer : answers) {
      if (!answer) retry.failed(answer.error().message);
      if (answer.code() == ErrorCode::Io) broken.insert(*slot);
      ++slot;
    }
    for (const Range range : ranges) {
      if (broken.empty() || servers_.has_ended(range)) continue;
      if (fresh.contains(range) && loop_.now() < disk_errors_count_from) continue;
      const std::vector<Slot> slots = servers_.slots_of(range);
      if (std::ranges::none_of(slots, [&](Slot slot) { return synced.contains(slot); }) &&
          std::ranges::any_of(slots, [&](Slot slot) { return broken.contains(slot); }))
        co_return retry.error("no replica could sync the file");
    }
    std::erase_if(ranges, [&](Range range) { return !fresh.contains(range) || is_range_synced(range, synced); });
    if (ranges.empty() || (is_superseded && is_superseded())) break;
    awaited = servers_.slots_of(ranges.front());
    const std::vector<protocol::Channel::Use> connections = use_replicas(servers_, ranges.front());
    servers_.expect_new_lists();
    co_await retry.pause();
  }
  co_return Result<void>{};
}

Task<Result<void>> Syncer::settle(Needs needs, Patience patience) {
  Positions positions;
  for (const Need& need : needs)
    for (const auto& [slot, position] : positions_of(need)) positions[slot] = std::max(positions[slot], position);
  const Result<void> synced = co_await sync_logs(std::move(positions), &needs, patience);
  std::erase_if(needs, [this](const Need& need) {
    const Positions awaited = positions_of(need);
    // While a holder was awaited that has left by now, those that had answered may have lost their stores.
    if (awaited.size() < need.part.holders.size()) return false;
    const bool is_durable = !awaited.empty() && std::all_of(awaited.begin(), awaited.end(), [&](const auto& position) {
      return need.kept.contains(position.first);
    });
    if (is_durable) need.file->unsynced_.remove(need.part);
    return is_durable;
  });
  if (!synced) co_return synced;

  // Many files may have been written beside each other.
  std::vector<Needs> groups;
  for (Need& need : needs) {
    const auto group = std::find_if(groups.begin(), groups.end(), [&](const Needs& known) {
      return known.front().part.is_beside(need.part) && known.front().kept == need.kept;
    });
    (group == groups.end() ? groups.emplace_back() : *group).push_back(std::move(need));
  }
  std::vector<Task<Result<bool>>> tasks;
  for (const Needs& group : groups) tasks.push_back(are_restored(&group, patience));
  const std::vector<Result<bool>> restored = co_await all_of(loop_, std::move(tasks));
  Result<void> result;
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const bool is_lost = restored[i] && !*restored[i];
    if (is_lost) {
      rare_branch<"mount: all holders lost bytes before they were synced">();
      result = lost_unsynced();
    } else if (!restored[i] && result) {
      result = restored[i].error();
    }
    if (!restored[i] || (is_lost && patience != Patience::Fsync)) continue;
    for (const Need& need : groups[i]) {
      if (is_lost && need.file->unsynced().has(need.part)) need.file->unsynced_.count_loss();
      need.file->unsynced_.remove(need.part);
      // Another sync of the same bytes has found them lost meanwhile.
      if (need.file->unsynced().loss_count() != need.losses_before) result = lost_unsynced();
    }
  }
  co_return result;
}

/// Makes the logs durable up to these positions, and notes who has kept what.
Task<Result<void>> Syncer::sync_logs(Positions positions, Needs* needs, Patience patience) {
  std::vector<Task<Result<void>>> tasks;
  for (const auto& [slot, position] : positions) tasks.push_back(sync_log(slot, position, needs, patience));
  const std::vector<Result<void>> results = co_await all_of(loop_, std::move(tasks));
  for (const Result<void>& result : results)
    if (!result) co_return result;
  co_return Result<void>{};
}

Task<Result<void>> Syncer::sync_log(Slot slot, std::uint64_t position, Needs* needs, Patience patience) {
  if (const std::optional<protocol::HolderPosition> durable = servers_.durable(slot)) {
    protocol::SyncReply known;
    known.durable = *durable;
    record_kept(known, needs);
  }
  if (!is_awaited(slot, *needs)) co_return Result<void>{};
  std::vector<Slot> slots;
  Retry retry(loop_, wait_log(patience), "fsync", needs->front().file->inode, timeout_,
              [this, &slots](const std::string& reason) { return servers_.blame(slots, reason); });
  while (is_awaited(slot, *needs)) {
    if (retry.is_over()) co_return retry.error("not synced in time");
    if (slot < servers_.count()) slots = {slot};
    if (servers_.is_down(slot)) {
      if (patience == Patience::Background) co_return away();
      co_await servers_.await(slot);
      continue;
    }
    protocol::SyncRequest request;
    request.position = position;
    auto answer = co_await servers_.call(slot, std::move(request), {}, retry.deadline(timing::kWriteResendAfter));
    if (answer) {
      protocol::SyncReply reply = std::move(answer->reply);
      reply.durable.slot = slot;
      servers_.record_durable(reply.durable);
      record_kept(reply, needs);
      co_return Result<void>{};
    }
    if (answer.code() != ErrorCode::Unavailable && answer.code() != ErrorCode::OutcomeUnknown)
      co_return Error{ErrorCode::Io, answer.error().message};
    retry.failed(answer.error().message);
    co_await retry.pause();
  }
  co_return Result<void>{};
}

/// What to ask next, to find out whether the bytes are lost. First those that have stayed and have not kept them: these
/// must have caught up. Then those that have kept them, which may have been emptied or rolled back since. Then any
/// other holder.
std::optional<Syncer::Question> Syncer::next_question(const HolderList& list, const Need& need,
                                                      const std::set<Slot>& asked, bool are_there) {
  for (const bool has_kept : {false, true}) {
    for (const protocol::HolderPosition& holder : need.part.holders)
      if (need.kept.contains(holder.slot) == has_kept && !asked.contains(holder.slot) &&
          has_stayed(&list, holder.slot, need.part.written.term))
        return Question{holder.slot, true, has_kept};
    if (are_there) return std::nullopt;
  }
  for (const Holder& holder : list.holders)
    if (!asked.contains(holder.slot)) return Question{holder.slot, false, false};
  return std::nullopt;
}

/// Not every holder has kept these bytes, which were written beside each other. Waits until those that have stayed have
/// them again. False: they are lost.
Task<Result<bool>> Syncer::are_restored(const Needs* needs, Patience patience) {
  const Need& need = needs->front();
  const WrittenTerm written = need.part.written;
  std::uint64_t heard_under = 0;  // what was heard counts under one list
  std::set<Slot> asked;
  bool has_answer = false;
  bool are_there = false;
  std::vector<Slot> slots;
  Retry retry(loop_, wait_log(patience), "fsync", need.file->inode, timeout_,
              [this, &slots](const std::string& reason) { return servers_.blame(slots, reason); });
  const auto is_open = [](const Need& one) { return one.file->unsynced().has(one.part); };
  while (std::any_of(needs->begin(), needs->end(), is_open)) {
    if (retry.is_over()) co_return retry.error("not synced in time");
    if (servers_.has_ended(written.range)) co_return !need.kept.empty();
    const Servers::Lists lists = servers_.lists();
    const HolderList& list = *lists->find(written.range);
    if (std::exchange(heard_under, list.number) != list.number) {
      asked.clear();
      has_answer = are_there = false;
    }
    const std::optional<Question> next = next_question(list, need, asked, are_there);
    if (!next && has_answer) co_return are_there;
    if (!next) {
      asked.clear();
      co_await retry.pause();
      continue;
    }
    slots = {next->slot};
    if (servers_.is_down(next->slot)) {
      if (patience == Patience::Background) co_return away();
      if (next->is_needed)
        co_await servers_.await(next->slot);
      else
        asked.insert(next->slot);
      continue;
    }
    protocol::SyncRequest request;
    request.lists = lists->newest();
    if (!next->has_kept) request.range = written.range;
    auto answer = co_await servers_.call(next->slot, std::move(request), {}, retry.deadline(timing::kWriteResendAfter));
    if (answer || !next->is_needed) asked.insert(next->slot);
    if (answer) {
      const auto is_still_kept = [&](const Need& one) { return is_kept_by(next->slot, one.part, answer->reply); };
      // Who has kept the bytes until now has given them to those that have caught up.
      are_there = are_there || (next->has_kept ? std::ranges::all_of(*needs, is_still_kept)
                                               : written.term >= answer->reply.lost_below);
      has_answer = true;
    } else if (next->is_needed) {
      retry.failed(answer.error().message);
      co_await retry.pause();
    }
  }
  co_return true;
}

}  // namespace mendfs::client
