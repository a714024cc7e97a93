#include "metaserver/undo/trash_keeper.h"

#include <algorithm>
#include <utility>

#include "env/future.h"
#include "metaserver/namespace/commands/writers.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kTrashLookEvery = std::chrono::milliseconds(250);
/// Others wait for so many at once.
constexpr std::size_t kDroppedAtOnce = 128;
constexpr std::uint32_t kNamesCountedAtOnce = 512;
/// The space of a dropped file is counted on for so long: a renewal of each session, and a heartbeat. It does not come
/// while the file is open, so a write that waits must not depend on it.
constexpr auto kFreedWithin = std::chrono::seconds(15);
constexpr auto kFreedWithinIfFull = std::chrono::seconds(5);
constexpr double kDoubtGrowsBy = 4;
/// An entry that was passed frees space once its file loses its other name, which need not leave an entry.
constexpr Duration kPassAgainAfter = std::chrono::seconds(60);
constexpr Duration kPassAgainAfterIfFull = std::chrono::seconds(2);

/// Nobody has deleted an orphan. On a full disk it would be gone before anybody has heard of it.
bool may_go_early(const TrashRecord& entry) { return entry.reason != protocol::TrashReason::Orphaned; }

}  // namespace

Task<void> TrashKeeper::run() {
  using Step = Task<Result<bool>> (TrashKeeper::*)();
  const std::vector<Step> steps{&TrashKeeper::count_names, &TrashKeeper::make_room, &TrashKeeper::expire,
                                &TrashKeeper::limit_count};
  bool was_ok = true;
  while (!submitter_.failure()) {
    Result<void> round;
    bool has_more = false;
    for (const Step step : steps) {
      if (read_only_.is_on() || map_.watch() == nullptr) break;
      const Result<bool> more = submitter_.checked(co_await (this->*step)());
      if (!more.ok()) round = more.error();
      has_more = has_more || (more.ok() && *more);
    }
    if (std::exchange(was_ok, round.ok()) && !round.ok())
      env_.log.warn("the trash stays as it is error=\"{}\"", round.error().message);
    if (has_more)
      co_await turn_for_long(env_.loop);
    else
      co_await sleep_for(env_.loop, kTrashLookEvery);
  }
}

Task<Result<bool>> TrashKeeper::count_names() {
  MENDFS_CO_TRY(const bool are_counted, names_.are_names_counted());
  if (are_counted) co_return false;
  Command::Body body = CountNames{.count_max = kNamesCountedAtOnce};
  const Result<Outcome> outcome = co_await submitter_.submit(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  co_return true;
}

Task<Result<void>> TrashKeeper::drop(DropTrash command) {
  Command::Body body = std::move(command);
  const Result<Outcome> outcome = co_await submitter_.submit(std::move(body));
  co_return refusal_of(outcome);
}

Task<Result<bool>> TrashKeeper::expire() {
  DropTrash command;
  MENDFS_CO_TRY(command.ids, names_.trash_due(env_.loop.wall_now(), kDroppedAtOnce));
  if (command.ids.empty()) co_return false;
  MENDFS_CO_TRY_VOID(co_await drop(std::move(command)));
  co_return true;
}

Task<Result<bool>> TrashKeeper::limit_count() {
  MENDFS_CO_TRY(const TrashTotals totals, names_.trash_totals());
  if (totals.count <= plan_.trash_count_max) co_return false;
  const std::uint64_t count = std::min<std::uint64_t>(totals.count - plan_.trash_count_max, kDroppedAtOnce);
  MENDFS_CO_TRY(const std::vector<TrashRecord> oldest, names_.trash_after(limited_through_, count));
  if (oldest.empty()) co_return false;
  DropTrash command;
  command.shortage = Shortage();
  for (const TrashRecord& entry : oldest)
    if (may_go_early(entry)) command.ids.push_back(entry.id);
  if (!command.ids.empty()) MENDFS_CO_TRY_VOID(co_await drop(std::move(command)));
  limited_through_ = oldest.back().id;
  co_return true;
}

void TrashKeeper::end_doubt() {
  doubt_ = 1;
  for (Freed& freed : freed_) freed.doubt = 0;
}

SpaceWanted TrashKeeper::space_wanted(const RingState& ring) {
  const Time now = env_.loop.now();
  SpaceWanted wanted(ring, *map_.watch(), now - plan_.replace_after);
  if (wanted.lacking().empty()) end_doubt();
  for (const Freed& freed : freed_) {
    for (const auto& [slot, bytes] : freed.bytes) {
      if (freed.at >= now - (wanted.is_full(slot) ? kFreedWithinIfFull : kFreedWithin))
        wanted.expect(slot, bytes);
      else if (freed.doubt >= doubt_ && wanted.lacking().contains(slot))
        doubt_ = freed.doubt * kDoubtGrowsBy;
    }
  }
  while (!freed_.empty() && freed_.front().at < now - kFreedWithin) freed_.pop_front();
  return wanted;
}

void TrashKeeper::look_again_if_due(const SpaceWanted& wanted) {
  const auto is_due = [&](const auto& lack) {
    return env_.loop.now() >= passed_at_ + (wanted.is_full(lack.first) ? kPassAgainAfterIfFull : kPassAgainAfter);
  };
  if (std::exchange(has_passed_too_many_, false) || std::ranges::any_of(wanted.lacking(), is_due)) passed_.clear();
}

/// If so, that space is expected.
Result<bool> TrashKeeper::frees_space(const TrashRecord& entry, const RingState& ring, SpaceWanted& wanted,
                                      Freed& freed) {
  if (entry.is_directory || !may_go_early(entry)) return false;
  MENDFS_TRY(const InodeRecord file, names_.record(entry.inode));
  if (!file.is_file() || !file.is_orphan()) return false;
  const protocol::Attributes& attributes = file.attributes;
  // Whoever still writes it may fill any of its dataservers.
  const std::uint64_t size = size_is_unsure(file) ? kFileSizeMax : attributes.size;
  const SpaceWanted::Bytes taken = SpaceWanted::taken_by(attributes.layout, size, *ring.lists);
  if (std::ranges::none_of(taken, [&](const auto& on) { return wanted.lacking().contains(on.first); })) return false;
  // It may have had a name when its older entries were passed.
  if (file.trash_count > 1) has_passed_too_many_ = true;
  MENDFS_TRY(const std::vector<std::uint64_t> references, names_.layer_references(entry.inode));
  // All its bytes are those of others too, which may come next.
  if (file.layering.is_frozen && !references.empty() && references.front() > 1) return true;
  // The snapshot may be deleted soon, so the file goes, but no space is counted on.
  MENDFS_TRY(const bool is_in_snapshot, names_.shares_bytes(entry.inode));
  if (is_in_snapshot) return true;
  const bool is_guess = size_is_unsure(file) || protocol::may_have_holes(attributes.mode) ||
                        std::ranges::any_of(references, [](std::uint64_t count) { return count > 1; });
  if (is_guess) freed.doubt = doubt_;
  for (const auto& [slot, most] : SpaceWanted::taken_by(attributes.layout, attributes.size, *ring.lists)) {
    // A write that waits has time for one wrong guess only.
    if (is_guess && (!wanted.lacking().contains(slot) || (doubt_ > 1 && wanted.is_full(slot)))) continue;
    const double bytes = is_guess ? std::min(most, wanted.margin(slot)) / doubt_ : most;
    const double share = bytes / static_cast<double>(file.trash_count);
    wanted.expect(slot, share);
    freed.bytes[slot] += share;
  }
  return true;
}

/// The oldest files go that have bytes where space is wanted. The others stay.
Task<Result<bool>> TrashKeeper::make_room() {
  MENDFS_CO_TRY(const TrashTotals totals, names_.trash_totals());
  if (totals.count == 0) {
    end_doubt();
    co_return false;
  }
  MENDFS_CO_TRY(const SharedRing ring, map_.state());
  SpaceWanted wanted = space_wanted(*ring);
  if (std::exchange(passed_lists_, ring->lists->newest()) != ring->lists->newest()) passed_.clear();
  std::uint64_t first = UINT64_MAX;
  for (const auto& lack : wanted.lacking()) first = std::min(first, passed_[lack.first]);
  MENDFS_CO_TRY(const std::vector<TrashRecord> entries, names_.trash_after(first, kDroppedAtOnce));
  if (entries.empty()) {
    look_again_if_due(wanted);
    co_return false;
  }
  DropTrash command;
  command.shortage = Shortage{wanted.lacking().begin()->first};
  Freed freed{env_.loop.now(), {}};
  std::map<Slot, std::uint64_t> passed = passed_;
  for (const TrashRecord& entry : entries) {
    for (const auto& lack : wanted.lacking()) passed[lack.first] = std::max(passed[lack.first], entry.id);
    MENDFS_CO_TRY(const bool frees, frees_space(entry, *ring, wanted, freed));
    if (frees) command.ids.push_back(entry.id);
  }
  if (!command.ids.empty()) {
    if (freed_.empty()) env_.log.warn("files leave the trash early, since a disk is filling up");
    MENDFS_CO_TRY_VOID(co_await drop(std::move(command)));
    freed_.push_back(std::move(freed));
  }
  passed_ = std::move(passed);
  passed_at_ = env_.loop.now();
  co_return true;
}

}  // namespace mendfs::metaserver
