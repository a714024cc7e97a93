#include "mirror/receive/receiver.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "env/future.h"
#include "mirror/receive/folder_checks.h"
#include "mirror/receive/presence.h"
#include "mirror/receive/rollback.h"
#include "protocol/common/timing.h"

namespace mendfs::mirror {
namespace {

using Stage = ProgressNote::Stage;

constexpr Duration kSaveProgressEvery = std::chrono::seconds(4);
/// Of the 256 that a folder may have, some stay free for --force and for a rollback, even if all others are held.
constexpr std::ptrdiff_t kTargetSnapshotsMax = 250;
/// A rollback makes new inodes. So the run after it is measured against a snapshot of its own.
constexpr const char* kOwnBaseName = "mend-base";
constexpr const char* kNotArrived = ": it has not arrived";

std::string links_name_of(const SnapshotKey& key) { return fmt::format(".mend-links-{:x}", key.id); }

Error refusal(const Folder& folder, const std::string& why) { return {ErrorCode::Refused, folder.path() + ": " + why}; }

}  // namespace

Task<Result<std::optional<ProgressNote>>> Receiver::read_note() {
  const Result<std::string> packed = co_await folder_.files().get_xattr(folder_.inode(), std::string(kProgressName));
  if (packed.code() == ErrorCode::NoAttribute) co_return std::optional<ProgressNote>();
  if (!packed.ok()) co_return packed.error();
  // Without it, the folder is compared with its base.
  Result<ProgressNote> note = unpack<ProgressNote>(*packed);
  co_return note.ok() ? std::optional(std::move(*note)) : std::nullopt;
}

Task<Result<InodeNumber>> Receiver::top_of(std::string snapshot) {
  if (snapshot.empty()) co_return InodeNumber{0};
  MENDFS_CO_TRY(const Snapshot found, co_await folder_.snapshot(std::move(snapshot)));
  co_return found.top;
}

Task<Result<void>> Receiver::recover() {
  MENDFS_CO_TRY(begun_, co_await find_begun());
  MENDFS_CO_TRY(std::optional<ProgressNote> note, co_await read_note());
  if (!note || note->stage != Stage::Applied) co_return Result<void>();
  const Result<void> finished = co_await finish(std::move(*note));
  // Then the next stream is refused, or it is forced.
  co_return finished.code() == ErrorCode::Refused ? Result<void>() : finished;
}

Task<Result<std::optional<ProgressNote>>> Receiver::find_begun() {
  MENDFS_CO_TRY(std::optional<ProgressNote> note, co_await read_note());
  if (!note || note->stage != Stage::Applying || (note->has_failed && wishes_.force))
    co_return std::optional<ProgressNote>();
  MENDFS_CO_TRY(const std::vector<Snapshot> all, co_await folder_.snapshots());
  const auto base = std::ranges::find(all, note->base_name, &Snapshot::name);
  if (with_key(all, note->arrival.key) != nullptr || (base == all.end() && !note->base_name.empty()))
    co_return std::optional<ProgressNote>();
  MENDFS_CO_TRY(const bool was_changed, co_await was_changed_in_absence(folder_, base == all.end() ? 0 : base->top));
  if (was_changed) co_return std::optional<ProgressNote>();
  if (note->position.offset > 0) {
    MENDFS_CO_TRY(const bool goes_on, co_await can_go_on(*note));
    if (!goes_on) note->position.offset = 0;
  }
  co_return note;
}

Task<Result<bool>> Receiver::can_go_on(ProgressNote note) {
  std::string path;
  for (const Place& place : note.position.places) path += "/" + place.name;
  // The metaserver sets the size and the mtime of a dead writer's file. That must not come after this run's.
  for (const Time deadline = folder_.loop().now() + 3 * timing::kSessionLease; folder_.loop().now() < deadline;) {
    MENDFS_CO_TRY(const MaybeFile file, co_await find_below(folder_.files(), folder_.inode(), path));
    if (!file || as_noted(file->origin) != note.written_inode || !is_unfinished(file->attributes)) break;
    if (!file->was_open) co_return true;
    co_await sleep_for(folder_.loop(), timing::kSessionLookEvery);
  }
  co_return false;
}

Task<Result<Offer>> Receiver::offer() {
  Offer offer;
  offer.target = folder_.tag();
  MENDFS_CO_TRY(const std::vector<Snapshot> all, co_await folder_.snapshots());
  for (const Snapshot& snapshot : all) offer.snapshots.push_back({snapshot.key, snapshot.name, snapshot.lacking()});
  if (begun_) offer.begun = Offer::Begun{begun_->arrival.key, begun_->base, begun_->whole, begun_->position};
  co_return offer;
}

Task<Result<std::string>> Receiver::return_to(std::optional<Snapshot> base, bool is_given_up, Report& report,
                                              PathSet& lacking) {
  MENDFS_CO_TRY(const std::optional<std::string> changed,
                co_await find_change(folder_, base ? base->top : 0, folder_.inode()));
  if (!changed) co_return base ? base->name : std::string();
  if (!is_given_up && !wishes_.force) {
    const std::string what = folder_.path() + *changed;
    const std::string why =
        base ? fmt::format("it has changed since the snapshot {}, the newest in common with the source, as in {}",
                           base->name, what)
             : fmt::format("it is not empty, as it has {}, and it has no snapshot in common with the source", what);
    co_return refusal(folder_, why + ". With --force, it is saved in a snapshot and then replaced");
  }
  MENDFS_CO_TRY_VOID(co_await check_rollback(folder_, base ? base->top : 0));
  MENDFS_CO_TRY(Snapshot present, co_await folder_.take_new("before-receive-"));
  report.saved_in = present.name;
  // With its note, the next run knows that these changes are a receiver's too.
  Presence presence(folder_);
  Task<Result<void>> noting = is_given_up ? presence.begin() : note_as_spoiled(folder_);
  MENDFS_CO_TRY_VOID(co_await std::move(noting));
  if (!base) {
    MENDFS_CO_TRY_VOID(co_await empty_directory(folder_, folder_.inode(), Removal::ToTrash));
    co_return std::string();
  }
  MENDFS_CO_TRY(const RolledBack done, co_await roll_back(folder_, std::move(present), *base, Purpose::Replace));
  MENDFS_CO_TRY(const bool is_taken, co_await take_own_base(base->top, done.sum));
  lacking.add_all(done.lacking.paths());
  if (is_taken) co_return std::string(kOwnBaseName);
  co_return refusal(folder_,
                    "somebody changed it while it was replaced. With --force, it is saved in a snapshot and then "
                    "replaced again");
}

Task<Result<bool>> Receiver::take_own_base(InodeNumber base, std::uint64_t sum) {
  MENDFS_CO_TRY_VOID(co_await folder_.drop(kOwnBaseName));
  // This also waits for the rollback's closes. In the snapshot, a file that is still open would get another mtime.
  MENDFS_CO_TRY(const bool is_right, co_await has_sum(folder_, base, folder_.inode(), sum));
  if (!is_right) co_return false;
  MENDFS_CO_TRY(const Snapshot own, co_await folder_.take(kOwnBaseName));
  MENDFS_CO_TRY(const bool is_still_right, co_await has_sum(folder_, base, own.top, sum));
  if (!is_still_right) MENDFS_CO_TRY_VOID(co_await folder_.drop(kOwnBaseName));
  co_return is_still_right;
}

Task<Result<ProgressNote>> Receiver::prepare(Head head, std::vector<Snapshot> all, Report& report) {
  const auto has_name = [&](const Snapshot& one) { return one.name == head.name && !one.is_inherited; };
  if (std::ranges::any_of(all, has_name) || head.name == kOwnBaseName)
    co_return refusal(folder_, fmt::format("it has another snapshot named {}. Use another folder", head.name));
  if (std::ranges::count(all, false, &Snapshot::is_inherited) >= kTargetSnapshotsMax)
    co_return refusal(folder_,
                      fmt::format("it has {} snapshots or more. Delete some, or lower --keep", kTargetSnapshotsMax));
  const Snapshot* const base = with_key(all, head.base);
  if (head.base && base == nullptr)
    co_return refusal(
        folder_,
        fmt::format("the stream has the changes since {}, which it lacks. Receive that one first", head.base_name));
  const bool is_begun = begun_ && begun_->arrival.key == head.key && begun_->base == head.base;
  if (head.is_resumed && (!is_begun || source_ == Source::File)) co_return Wire::out_of_turn();
  ProgressNote note = head.is_resumed ? *begun_ : ProgressNote();
  if (!head.is_resumed) {
    PathSet lacking;
    const PathSet whole(head.whole);
    for (const std::string& path : base != nullptr ? base->lacking() : std::vector<std::string>())
      if (!whole.contains(path)) lacking.add(path);
    note.base = head.base;
    note.whole = whole.paths();
    if (is_begun) {
      note.base_name = begun_->base_name;
      // Only the note knows what the rollback could not bring back.
      if (note.base_name == kOwnBaseName) lacking.add_all(begun_->arrival.lacking);
    } else {
      std::optional<Snapshot> wanted = base != nullptr ? std::optional(*base) : std::nullopt;
      // The source has lost the snapshot that was begun, and nobody else has changed the folder.
      const bool is_given_up = begun_ && begun_->base == head.base && is_same_folder(begun_->arrival.key, head.key);
      MENDFS_CO_TRY(note.base_name, co_await return_to(std::move(wanted), is_given_up, report, lacking));
    }
    note.arrival = {head.key, head.name, head.time, false, 0, lacking.paths()};
  }
  note.arrival.is_mirrored = source_ == Source::Mirror;
  // A run by hand does not end a timer.
  const bool has_arrival = base != nullptr && base->arrival;
  note.arrival.every = wishes_.every == 0 && has_arrival ? base->arrival->every : wishes_.every;
  note.hold = wishes_.hold;
  note.has_failed = false;
  co_return note;
}

Task<Result<Report>> Receiver::receive(Head head) {
  Applier::Done done;
  done.report.snapshot = head.name;
  MENDFS_CO_TRY(const std::vector<Snapshot> all, co_await folder_.snapshots());
  if (const Snapshot* const there = with_key(all, head.key)) {
    done.report.was_there = true;
    // The run that brought it may have died before it could say so.
    for (const std::string& path : there->lacking()) done.report.add_problem(path, kNotArrived);
    co_return std::move(done.report);
  }
  MENDFS_CO_TRY(ProgressNote note, co_await prepare(head, all, done.report));
  Applier::Options options;
  MENDFS_CO_TRY(options.base, co_await top_of(note.base_name));
  if (const Snapshot* const base = with_key(all, head.base)) options.base_lacking.add_all(base->lacking());
  options.links_name = links_name_of(head.key);
  options.from = note.position;
  begun_.reset();
  inherited_lack_ = head.lacking;
  done.sum = note.sum;
  done.lacking.add_all(note.arrival.lacking);
  Applier applier(folder_, std::move(options), std::move(done));
  if (const Result<void> applied = co_await apply_stream(applier, note); !applied.ok()) {
    co_await note_last_presence(folder_);
    co_return co_await note_failure(applied.error());
  }
  Report& report = applier.done().report;
  if (report.problem_count == 0)
    for (const std::string& path : note.arrival.lacking) report.add_problem(path, kNotArrived);
  MENDFS_CO_TRY_VOID(co_await finish(std::move(note)));
  co_return std::move(report);
}

Task<Result<void>> Receiver::apply_stream(Applier& applier, ProgressNote& note) {
  Presence presence(folder_);
  MENDFS_CO_TRY_VOID(co_await presence.begin());
  MENDFS_CO_TRY_VOID(co_await set_note(folder_, std::string(protocol::kArrivalName), std::nullopt));
  MENDFS_CO_TRY_VOID(co_await save_progress(applier, note));
  for (Time saved_at = folder_.loop().now();;) {
    MENDFS_CO_TRY(Record record, co_await wire_.next());
    MENDFS_CO_TRY_VOID(presence.check());
    if (std::holds_alternative<End>(record)) break;
    const Time now = folder_.loop().now();
    // A file that is finished cannot be written on, so the note must not stay within it.
    const bool is_due =
        now >= saved_at + kSaveProgressEvery || (note.position.offset > 0 && applier.written_inode() == 0);
    if (std::optional<Position> position = is_due ? applier.position_of(record) : std::nullopt) {
      note.position = std::move(*position);
      note.written_inode = as_noted(applier.written_inode());
      MENDFS_CO_TRY_VOID(co_await save_progress(applier, note));
      saved_at = folder_.loop().now();
    }
    MENDFS_CO_TRY_VOID(co_await applier.apply(std::move(record)));
  }
  if (source_ == Source::File) MENDFS_CO_TRY_VOID(co_await wire_.expect_end());
  note.stage = Stage::Applied;
  note.position = Position();
  co_return co_await save_progress(applier, note);
}

Task<Error> Receiver::note_failure(Error error) {
  // A stream that breaks off, and a lost lock, are no fault of the snapshot.
  if (error.code == ErrorCode::Corruption || error.code == ErrorCode::Unavailable) co_return error;
  Result<std::optional<ProgressNote>> note = co_await read_note();
  if (!note.ok() || !*note) co_return error;
  if (error.code == ErrorCode::Refused) co_return (co_await spoil(std::move(**note), error.message)).error();
  (*note)->has_failed = true;
  (void)co_await set_note(folder_, std::string(kProgressName), pack(**note, kStreamLevel));
  if (source_ == Source::Mirror)
    error.message += ". The next run goes on with this snapshot; with --force it takes a new one";
  co_return error;
}

Task<Result<void>> Receiver::save_progress(Applier& applier, ProgressNote& note) {
  MENDFS_CO_TRY_VOID(co_await applier.settle());
  // First the bytes, and then the note that counts on them.
  MENDFS_CO_TRY_VOID(co_await folder_.files().sync_all());
  note.sum = applier.done().sum;
  note.top_mtime = applier.done().top_mtime;
  PathSet lacking = applier.done().lacking;
  lacking.add_all(inherited_lack_);
  note.arrival.lacking = lacking.paths();
  MENDFS_CO_TRY_VOID(co_await folder_.check_lock());
  std::string packed = pack(note, kStreamLevel);
  // A very deep place is not noted. The one before stays true.
  if (packed.size() > protocol::kXattrValueSizeMax) co_return Result<void>();
  co_return co_await set_note(folder_, std::string(kProgressName), std::move(packed));
}

Task<Result<void>> Receiver::spoil(ProgressNote note, std::string what) {
  note.stage = Stage::Spoiled;
  MENDFS_CO_TRY_VOID(co_await set_note(folder_, std::string(protocol::kArrivalName), std::nullopt));
  MENDFS_CO_TRY_VOID(co_await set_note(folder_, std::string(kProgressName), pack(note, kStreamLevel)));
  if (what.empty()) what = folder_.path() + ": somebody changed it";
  co_return Error{ErrorCode::Refused,
                  fmt::format("{} while {} arrived, so that snapshot is not taken. With --force, the "
                              "folder is saved in a snapshot and then replaced",
                              what, note.arrival.name)};
}

Task<Result<void>> Receiver::finish(ProgressNote note) {
  const Result<InodeNumber> base = co_await top_of(note.base_name);
  if (base.code() == ErrorCode::NotFound) co_return co_await spoil(std::move(note));
  if (!base.ok()) co_return base.error();
  const std::string& name = note.arrival.name;
  const Result<Snapshot> earlier = co_await folder_.snapshot(name);
  if (!earlier.ok() || earlier->is_inherited) {
    const std::string links_name = links_name_of(note.arrival.key);
    MENDFS_CO_TRY(MaybeFile links, co_await find_name(folder_.files(), folder_.inode(), links_name));
    MENDFS_CO_TRY_VOID(co_await remove_tree(folder_, folder_.inode(), links_name, std::move(links), Removal::Final));
    MENDFS_CO_TRY_VOID(co_await set_mtime(folder_.files(), folder_.inode(), note.top_mtime));
    MENDFS_CO_TRY(const bool is_right, co_await has_sum(folder_, *base, folder_.inode(), note.sum));
    if (is_right)
      MENDFS_CO_TRY_VOID(
          co_await set_note(folder_, std::string(protocol::kArrivalName), pack(note.arrival, kStreamLevel)));
    if (!is_right) co_return co_await spoil(std::move(note));
  }
  MENDFS_CO_TRY(const Snapshot taken, co_await folder_.take(name));
  if (taken.key != note.arrival.key) co_return co_await spoil(std::move(note));
  // Somebody may have written between the first look and the snapshot.
  MENDFS_CO_TRY(const bool is_still_right, co_await has_sum(folder_, *base, taken.top, note.sum));
  if (!is_still_right) {
    MENDFS_CO_TRY_VOID(co_await folder_.drop(name));
    co_return co_await spoil(std::move(note));
  }
  if (note.hold > 0) {
    protocol::FolderOperation hold = protocol::folder_op::HoldSnapshot{name, std::min(note.hold, protocol::kHoldMax)};
    MENDFS_CO_TRY_VOID(co_await folder_.ask(std::move(hold)));
  }
  MENDFS_CO_TRY_VOID(co_await remove_notes(folder_));
  if (note.base_name == kOwnBaseName) MENDFS_CO_TRY_VOID(co_await folder_.drop(kOwnBaseName));
  co_return Result<void>();
}

}  // namespace mendfs::mirror
