#include "metaserver/undo/trash_keeper.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/page_size.h"
#include "base/rare.h"
#include "env/future.h"
#include "metaserver/namespace/commands/writers.h"
#include "protocol/meta/mode.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kTrashLookEvery = std::chrono::milliseconds(250);
/// A batch is kept small, because other requests wait while it is handled.
constexpr std::size_t kDroppedAtOnce = 128;
/// The space of a dropped file is counted on for so long: a renewal of each session, and a heartbeat. It does not come
/// while the file is open, so a write that waits must not depend on it.
constexpr auto kFreedWithin = std::chrono::seconds(15);
constexpr auto kFreedWithinIfFull = std::chrono::seconds(5);
/// Purges for a full disk follow each other within this time, as long as the trash has anything there.
constexpr auto kPurgeLasts = 2 * kFreedWithinIfFull;
constexpr double kDoubtGrowsBy = 4;
/// An entry that was passed frees space once its file loses its other name, which need not leave an entry.
constexpr Duration kPassAgainAfter = std::chrono::seconds(60);
constexpr Duration kPassAgainAfterIfFull = std::chrono::seconds(2);
/// Entries that wait for the running time are passed again and again. The rest in between grows with their number.
constexpr Duration kRestPerWaitingEntry = std::chrono::milliseconds(1);
/// A write that waits cannot wait until millions of entries are summed.
constexpr Duration kSharesAwaitedIfFull = std::chrono::seconds(1);
/// An owner's turn lasts until they have a hundredth less than the next one. Else two equal ones would take a command
/// for each file.
constexpr std::uint64_t kTurnEndsBelowPart = 100;

/// Nobody asks a session about the files in the trash. So one that has lapsed may have any file open that was deleted
/// until then, and is asked only when its client is back. Nothing: no client is waited for.
Result<std::optional<WallTime>> last_awaited_lapse(Namespace& names) {
  MENDFS_TRY(const std::vector<LeftOpenInfo> awaited, names.left_open());
  if (awaited.empty()) return std::optional<WallTime>();
  return std::optional(std::ranges::max_element(awaited, {}, &LeftOpenInfo::since)->since);
}

}  // namespace

TrashKeeper::TrashKeeper(Leading& leading, const RestoreGate& gate, const RunningClock& clock, const PlanOptions& plan,
                         Duration keep_left_open, const HolderKeeper& holders, const SpaceMeter& space)
    : leading_(leading),
      gate_(gate),
      clock_(clock),
      plan_(plan),
      left_open_for_(keep_left_open),
      holders_(holders),
      space_(space),
      started_at_(leading.loop.now()),
      shares_(leading.names),
      job_(leading.jobs, {.name = "trash", .every = kTrashLookEvery}, [this] { return step(); }) {}

bool TrashKeeper::is_purging_for(Slot slot) const {
  const Time since = leading_.loop.now() - kPurgeLasts;
  if (const auto purged = purged_at_.find(slot); purged != purged_at_.end()) return purged->second > since;
  const Result<TrashTotals> totals = leading_.names.trash_totals();
  return started_at_ > since && totals.ok() && totals->count > 0;
}

/// A write may wait for make_room(), so the error of another piece neither skips it nor delays it.
Task<Result<Progress>> TrashKeeper::step() {
  static constexpr std::array kPieces{&TrashKeeper::update_shares, &TrashKeeper::make_room, &TrashKeeper::expire,
                                      &TrashKeeper::limit_count};
  Progress progress;
  for (const auto piece : kPieces) {
    MENDFS_CO_TRY_VOID(leading_.read_only.check());
    progress.add(co_await (this->*piece)());
  }
  co_return progress;
}

Task<Result<bool>> TrashKeeper::update_shares() { return shares_.update(leading_.loop.now()); }

/// It goes on past what is not in memory, so that all of that is loaded together.
Result<std::vector<TrashRecord>> TrashKeeper::due_entries() {
  MENDFS_TRY(const std::vector<std::uint64_t> ids,
             leading_.names.trash_due(leading_.loop.wall_now(), page_size(kDroppedAtOnce), expired_through_));
  std::vector<TrashRecord> entries;
  for (const std::uint64_t id : ids) {
    Result<std::optional<TrashRecord>> entry = leading_.names.trash_entry(id);
    if (entry.code() == ErrorCode::Busy) continue;
    if (!entry.ok()) return entry.error();
    if (!*entry) return leading_.names.damaged("the metadata store lacks an entry of the trash");
    // Only brought into memory here: expire() reads it, and meets any error.
    if ((*entry)->is_directory) (void)leading_.names.folder((*entry)->inode);
    entries.push_back(std::move(**entry));
  }
  return entries;
}

Task<Result<bool>> TrashKeeper::expire() {
  if (leading_.loop.now() < next_pass_) co_return false;
  const auto read_due = [this] { return due_entries(); };
  MENDFS_CO_TRY(const std::vector<TrashRecord> due, co_await leading_.names.without_blocking(read_due));
  std::optional<WallTime> lapse;
  if (!due.empty()) {
    MENDFS_CO_TRY(lapse, last_awaited_lapse(leading_.names));
  }
  DropTrash command;
  std::map<InodeNumber, std::uint64_t> dropped_from;
  for (const TrashRecord& entry : due) {
    expired_through_ = {entry.until, entry.id};
    Duration keep(entry.until - std::max<WallTime>(entry.time, 0));
    // Only once, or one lapse after the other would hold it for ever.
    if (lapse && entry.time <= *lapse && !entry.is_directory) keep += left_open_for_;
    bool goes =
        clock_.has_passed(keep, {Series::TrashEntries, entry.id, entry.time}) && !gate_.holds_inode(entry.inode);
    if (goes && entry.is_directory) {
      MENDFS_CO_TRY(const FolderRecord folder, leading_.names.folder(entry.inode));
      goes = folder.trash_count == dropped_from[entry.inode];
    }
    if (goes) {
      command.ids.push_back(entry.id);
      ++dropped_from[entry.parent];
    } else {
      ++waiting_count_;
    }
  }
  const bool has_more = due.size() == page_size(kDroppedAtOnce);
  if (!has_more) {
    expired_through_ = {};
    next_pass_ = leading_.loop.now() + std::exchange(waiting_count_, 0) * kRestPerWaitingEntry;
  }
  if (!command.ids.empty()) MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(command)));
  co_return has_more;
}

Task<Result<bool>> TrashKeeper::limit_count() {
  MENDFS_CO_TRY(TrashTotals totals, leading_.names.trash_totals());
  if (totals.count <= plan_.trash_count_max) co_return false;
  shares_.begin(leading_.loop.now());
  if (!shares_.is_current()) co_return true;
  Turn turn;
  std::uint64_t most = 0;
  for (const auto& [uid, share] : shares_.owners()) {
    const std::optional<std::uint64_t> page = share.next_page(limited_through_[uid], 0);
    if (!page || share.name_count <= most) continue;
    most = share.name_count;
    turn = {.uid = uid, .page = *page, .after = limited_through_[uid]};
  }
  if (most == 0) co_return false;
  co_await shares_.load_page(turn.page);
  MENDFS_CO_TRY(totals, leading_.names.trash_totals());
  if (totals.count <= plan_.trash_count_max) co_return false;
  MENDFS_CO_TRY(const std::vector<TrashRecord> entries, shares_.entries_in(turn.page, turn.after));
  DropTrash command;
  command.shortage = Shortage();
  for (const TrashRecord& entry : entries) {
    if (totals.count - command.ids.size() <= plan_.trash_count_max) break;
    turn.after = entry.id;
    MENDFS_CO_TRY(const InodeRecord file, leading_.names.record(entry.inode));
    if (may_go_early(entry) && file.attributes.uid == turn.uid && !gate_.holds_inode(entry.inode))
      command.ids.push_back(entry.id);
  }
  // No more go early than there are too many.
  MENDFS_ASSERT(command.ids.size() <= totals.count - plan_.trash_count_max);
  if (!command.ids.empty()) MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(command)));
  limited_through_[turn.uid] = turn.after;
  co_return true;
}

void TrashKeeper::end_doubt() {
  doubt_ = 1;
  for (Freed& freed : freed_) freed.doubt = 0;
}

Result<SpaceWanted> TrashKeeper::space_wanted(const RingState& ring) {
  const Time now = leading_.loop.now();
  const DiskUse use(ring, *leading_.map.watch());
  written_.note(*ring.lists, use, now);
  SpaceWanted::Demand demand{.written = written_.bytes(), .requests = holders_.waits().requests};
  stuck_.note(*leading_.map.watch(), now);
  demand.stuck = stuck_.bytes();
  demand.largest_write = static_cast<double>(plan_.largest_write);
  demand.requests.merge(space_.room_requests(now));
  if (!demand.requests.empty()) {
    MENDFS_TRY(demand.trash_part, part_in_trash(leading_.names, gate_, use));
  }
  SpaceWanted wanted(use, *leading_.map.watch(), demand);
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
    return leading_.loop.now() >= passed_at_ + (wanted.is_full(lack.first) ? kPassAgainAfterIfFull : kPassAgainAfter);
  };
  if (std::exchange(has_passed_too_many_, false) || std::ranges::any_of(wanted.lacking(), is_due)) passed_.clear();
}

/// Among the owners with a file that may help, chooses the one who has most in the trash.
std::optional<TrashKeeper::Turn> TrashKeeper::next_turn(const SpaceWanted& wanted, std::uint64_t small_kept) {
  if (const std::optional<std::uint64_t> grown = shares_.take_grown())
    for (auto& passed : passed_) passed.second = std::min(passed.second, *grown);
  std::optional<Turn> turn;
  for (const auto& [uid, share] : shares_.owners()) {
    const std::uint64_t weight_min = share.weights.small_below(small_kept);
    std::uint64_t after = UINT64_MAX;
    for (const auto& lack : wanted.lacking()) after = std::min(after, passed_[{uid, weight_min, lack.first}]);
    const std::optional<std::uint64_t> page = share.next_page(after, weight_min);
    if (!page) continue;
    const std::uint64_t most = turn ? turn->weights.total() : 0;
    if (turn && share.weights.total() <= most)
      turn->rival = std::max(turn->rival, share.weights.total());
    else
      turn = Turn{uid, *page, after, share.weights, most};
  }
  return turn;
}

/// Returns whether dropping the file helps. If so, the space that it frees is booked in `wanted` and `freed`.
Result<bool> TrashKeeper::frees_space(const InodeRecord& file, const RingState& ring, SpaceWanted& wanted,
                                      Freed& freed) {
  if (!file.is_file() || !file.is_orphan()) return false;
  const protocol::Attributes& attributes = file.attributes;
  // Whoever still writes it may fill any of its dataservers.
  const std::uint64_t size = size_is_unsure(file) ? kFileSizeMax : attributes.size;
  const SpaceWanted::Bytes taken = wanted.taken_by(attributes.layout, size, *ring.lists);
  if (std::ranges::none_of(taken, [&](const auto& on) { return wanted.lacking().contains(on.first); })) return false;
  // It may have had a name when its older entries were passed.
  if (file.trash_count > 1) {
    rare_branch<"trash: a file with several entries goes early">();
    has_passed_too_many_ = true;
  }
  MENDFS_TRY(const std::vector<std::uint64_t> references, leading_.names.layer_references(file.inode()));
  // Other files share all its bytes. It frees nothing yet, but they may be dropped next.
  if (file.layering.is_frozen && !references.empty() && references.front() > 1) return true;
  // The snapshot may be deleted soon, so the file goes, but no space is counted on.
  MENDFS_TRY(const bool is_in_snapshot, leading_.names.shares_bytes(file.inode()));
  if (is_in_snapshot) {
    rare_branch<"trash: a file that a snapshot has goes early">();
    return true;
  }
  const bool is_guess = size_is_unsure(file) || protocol::may_have_holes(attributes.mode) ||
                        std::ranges::any_of(references, [](std::uint64_t count) { return count > 1; });
  if (is_guess) freed.doubt = doubt_;
  for (const auto& [slot, most] : wanted.taken_by(attributes.layout, attributes.size, *ring.lists)) {
    // A write that waits has time for one wrong guess only.
    if (is_guess && (!wanted.lacking().contains(slot) || (doubt_ > 1 && wanted.is_full(slot)))) continue;
    const double bytes = is_guess ? std::min(most, wanted.margin(slot)) / doubt_ : most;
    const double share = bytes / static_cast<double>(file.trash_count);
    wanted.expect(slot, share);
    freed.bytes[slot] += share;
  }
  return true;
}

/// An owner's oldest files go that have bytes where space is wanted, and are not too small to help. The others stay.
Task<Result<bool>> TrashKeeper::make_room() {
  MENDFS_CO_TRY(const TrashTotals totals, leading_.names.trash_totals());
  if (totals.count == 0) {
    end_doubt();
    co_return false;
  }
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  MENDFS_CO_TRY(SpaceWanted wanted, space_wanted(*ring));
  if (std::exchange(passed_lists_, ring->lists->newest()) != ring->lists->newest()) passed_.clear();
  if (std::exchange(passed_copies_, wanted.waiting_copies()) != wanted.waiting_copies()) passed_.clear();
  if (wanted.lacking().empty()) co_return false;
  const Time now = leading_.loop.now();
  const bool may_wait = now < shares_.begin(now) + kSharesAwaitedIfFull || !wanted.is_any_full();
  if (!shares_.is_current() && may_wait) co_return true;
  const std::uint64_t small_kept = wanted.too_little() / std::max<std::size_t>(shares_.owners().size(), 1);
  std::optional<Turn> next = next_turn(wanted, small_kept);
  if (!next) {
    look_again_if_due(wanted);
    co_return false;
  }
  Turn& turn = *next;
  co_await shares_.load_page(turn.page);
  // Space may have come back meanwhile.
  MENDFS_CO_TRY(const SpaceWanted still_wanted, space_wanted(*ring));
  if (still_wanted.lacking().empty()) co_return false;
  MENDFS_CO_TRY(const std::vector<TrashRecord> entries, shares_.entries_in(turn.page, turn.after));
  DropTrash command;
  command.shortage = Shortage{wanted.lacking().begin()->first};
  Freed freed{now, {}};
  const std::uint64_t weight_min = turn.weights.small_below(small_kept);
  std::map<Slot, std::uint64_t> passed;
  bool has_backlog = false;
  for (const TrashRecord& entry : entries) {
    if (turn.weights.total() < turn.rival - turn.rival / kTurnEndsBelowPart) break;
    for (const auto& lack : wanted.lacking()) passed[lack.first] = entry.id;
    MENDFS_CO_TRY(const InodeRecord file, leading_.names.record(entry.inode));
    const std::uint64_t weight = weight_in_trash(file);
    if (!may_go_early(entry) || file.attributes.uid != turn.uid || weight < weight_min) continue;
    if (gate_.holds_inode(entry.inode)) {
      rare_branch<"gate: a full disk does not empty the trash">();
      continue;
    }
    MENDFS_CO_TRY(const bool frees, frees_space(file, *ring, wanted, freed));
    if (!frees) continue;
    command.ids.push_back(entry.id);
    has_backlog = has_backlog || std::chrono::abs(Duration(leading_.loop.wall_now() - entry.time)) > kPurgeLasts;
    turn.weights.remove(weight, weight);
    if (turn.weights.small_below(small_kept) != weight_min) break;
  }
  if (!command.ids.empty()) {
    if (freed_.empty()) leading_.env.log.warn("files leave the trash early, since a disk is filling up");
    MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(command)));
    MENDFS_ASSERT(freed_.empty() || freed_.back().at <= freed.at);
    // Writers wait as long as a purge makes progress. Dropping files that free nothing is progress only on the way
    // through a backlog. Otherwise a steady deletion of files that snapshots hold would keep writers waiting for ever.
    if (!freed.bytes.empty() || freed.doubt > 0 || has_backlog)
      for (const auto& [slot, id] : passed) purged_at_[slot] = now;
    freed_.push_back(std::move(freed));
  }
  for (const auto& [slot, id] : passed) {
    std::uint64_t& through = passed_[{turn.uid, weight_min, slot}];
    through = std::max(through, id);
  }
  passed_at_ = leading_.loop.now();
  co_return true;
}

}  // namespace mendfs::metaserver
