#include "metaserver/group/checkpoints.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "answers/checkpoints.h"
#include "base/text.h"
#include "metaserver/group/gone_files.h"
#include "metaserver/group/way_back.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

/// The answer to whoever asked leaves first.
constexpr auto kStartAnewAfter = std::chrono::milliseconds(300);
constexpr std::time_t kDaySeconds = std::time_t{24} * 60 * 60;

std::string name_at(std::time_t time) { return fmt::format("{:%Y%m%d-%H%M%S}", fmt::gmtime(time)); }

/// A restore learns of deletions and migrations from the dataservers, who hear of some only a second later.
Task<void> until_changes_are_told(Loop* loop, Namespace* names) {
  constexpr auto kToldWithin = std::chrono::seconds(2);
  constexpr auto kToldLookEvery = std::chrono::milliseconds(50);
  for (const Time end = loop->now() + kToldWithin; loop->now() < end;) {
    const Result<std::vector<PendingCuts>> cuts = names->unacknowledged_cuts(0, 1);
    const Result<std::vector<PendingCuts>> deletions = names->deletions(0, 1);
    if (!cuts.ok() || !deletions.ok() || (cuts->empty() && deletions->empty())) break;
    co_await sleep_for(*loop, kToldLookEvery);
  }
}

}  // namespace

void Checkpoints::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "checkpoint.create",
               .signature = "s:",
               .help = "checkpoint.create(): copies the metadata as it is now; the name of the copy",
               .handler = [this](Parameters) { return create(); }});
  methods.add({.name = "checkpoint.list",
               .signature = "A:",
               .help = "checkpoint.list(): the names of all checkpoints of this metaserver, which are their times "
                       "(UTC), the oldest first",
               .handler = [this](Parameters) { return list(); }});
  methods.add({.name = "checkpoint.daily",
               .signature = "s:",
               .help = "checkpoint.daily(): the name of the newest checkpoint of this metaserver that shares no file "
                       "with its metadata; '' if there is none",
               .handler = [this](Parameters) { return daily(); }});
  methods.add({.name = "checkpoint.restore",
               .signature = "s:s",
               .help = "checkpoint.restore(name): the metaserver starts anew from this checkpoint. All later metadata "
                       "operations are undone, but first it makes a checkpoint of them, and answers with its name; '' "
                       "if it has nothing to save. Example: checkpoint.restore('20260131-120000') -> '20260131-130000'",
               .handler = [this](Parameters parameters) { return restore(std::move(parameters)); }});
  methods.add({.name = "checkpoint.gone",
               .signature = "S:i",
               .help =
                   "checkpoint.gone(from): the files that were deleted after the checkpoint that was restored last, so "
                   "that their data is gone: {'files': [{'path': '/a'}], 'next': '4096'}. Begin with 0, and go on "
                   "with `next` until that is 0",
               .handler = [this](Parameters parameters) { return gone(std::move(parameters)); }});
}

Task<Result<rpc::Value>> Checkpoints::create() {
  MENDFS_CO_TRY(std::string name, co_await make());
  co_return rpc::Value(std::move(name));
}

Task<Result<rpc::Value>> Checkpoints::list() {
  MENDFS_CO_TRY(const std::vector<std::string> all, checkpoint_names(env_.disk));
  co_return rpc::Value(rpc::Array(all.begin(), all.end()));
}

Task<Result<rpc::Value>> Checkpoints::daily() { co_return rpc::Value(daily_checkpoint(env_.disk)); }

Task<void> Checkpoints::keep_making(Duration every) {
  for (;;) {
    co_await sleep_for(env_.loop, every);
    const Result<std::string> made = co_await make();
    if (!made.ok() && made.code() != ErrorCode::NotFound)
      env_.log.warn("no checkpoint could be made: {}", made.error().message);
  }
}

Task<Result<std::string>> Checkpoints::make() {
  const Mutex::Lock turn = co_await turn_.lock();
  co_return co_await make_in_turn(std::string());
}

Task<Result<std::string>> Checkpoints::make_in_turn(std::string needed) {
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, member_.names().cluster());
  if (!cluster)
    co_return Error{ErrorCode::NotFound, "this metaserver has no metadata yet: its first mount makes the filesystem"};
  MENDFS_CO_TRY_VOID(env_.disk.make_directory(kCheckpointsName));
  MENDFS_CO_TRY_VOID(remove_unfinished());
  MENDFS_CO_TRY(const std::vector<std::string> all, checkpoint_names(env_.disk));
  std::time_t time = static_cast<std::time_t>(env_.loop.wall_now() / 1'000'000'000);
  while (std::find(all.begin(), all.end(), name_at(time)) != all.end()) ++time;  // two in one second
  const std::string name = name_at(time);
  const std::string last_daily = daily_checkpoint(env_.disk);
  // One of the future was made before the clock was set back.
  bool is_daily = last_daily <= name_at(time - kDaySeconds) || last_daily > name_at(time + kDaySeconds);
  if (is_daily) {
    const Result<void> made = co_await make_daily(name);
    is_daily = made.ok();
    if (!is_daily) env_.log.error("the daily checkpoint could not be made: {}", made.error().message);
  }
  if (!is_daily) MENDFS_CO_TRY_VOID(co_await member_.copy_state(checkpoint_path(name), Sharing::Files));
  env_.log.info("a checkpoint is made name={} daily={}", name, is_daily);
  const std::string order = fmt::format("{}\n{}\n", fmt::join(all, "\n"), name);
  const Result<void> noted = co_await replace_file(env_.disk, kOrderName, order);
  if (!noted.ok()) env_.log.warn("the order of the checkpoints is not noted: {}", noted.error().message);
  MENDFS_CO_TRY(const bool is_accepted, is_restore_accepted());
  if (is_accepted) MENDFS_CO_TRY_VOID(co_await note_accepted());
  std::set<std::string> staying{name, needed, daily_checkpoint(env_.disk)};
  for (std::string& saved : saved_checkpoints(env_.disk)) staying.insert(std::move(saved));
  MENDFS_CO_TRY_VOID(remove_old(staying));
  co_return name;
}

/// After an error there is no checkpoint of that name.
Task<Result<void>> Checkpoints::make_daily(std::string name) {
  MENDFS_CO_TRY_VOID(co_await member_.copy_state(checkpoint_path(name), Sharing::Nothing));
  const Result<void> noted = co_await replace_file(env_.disk, kDailyName, name + "\n");
  if (!noted.ok()) MENDFS_CO_TRY_VOID(env_.kv.destroy(checkpoint_path(name)));
  co_return noted;
}

/// What a crash or a full disk has left shares files with the state, and would keep their space for ever.
Result<void> Checkpoints::remove_unfinished() {
  MENDFS_TRY(const std::vector<DirectoryEntry> entries, env_.disk.list(kCheckpointsName));
  for (const DirectoryEntry& entry : entries)
    if (entry.is_directory && is_unfinished_checkpoint(entry.name))
      MENDFS_TRY_VOID(env_.kv.destroy(checkpoint_path(entry.name)));
  return {};
}

Result<void> Checkpoints::remove_old(const std::set<std::string>& needed) {
  MENDFS_TRY(const std::vector<std::string> all, checkpoint_names(env_.disk));
  std::size_t left = all.size();
  for (const std::string& name : all) {
    if (left <= kept_) break;
    if (needed.contains(name)) continue;
    MENDFS_TRY_VOID(env_.kv.destroy(checkpoint_path(name)));
    --left;
  }
  return {};
}

Task<Result<rpc::Value>> Checkpoints::restore(Parameters parameters) {
  MENDFS_CO_TRY(std::string name, rpc::as_text(parameters, 0, "name"));
  Mutex::Lock turn = co_await turn_.lock();
  if (!member_.is_alone() && (member_.replica() == nullptr || !member_.standing().leads))
    co_return Error{ErrorCode::Refused, "this metaserver does not lead: ask the one that does (mend meta status)"};
  // It has the newest metadata, which cannot be saved yet.
  if (member_.restored_over() > 0 && member_.is_recovering())
    co_return Error{ErrorCode::Refused,
                    "mend meta recover has not finished, so a restore could not be undone: start the dataservers, and "
                    "wait until mend status answers"};
  Result<CheckpointFacts> usable = co_await check_checkpoint(env_, name);
  if (usable.code() == ErrorCode::NotFound && !member_.is_alone())
    usable = Error{ErrorCode::NotFound,
                   usable.error().message +
                       ". If it lies on another metaserver, let that one lead first: mend meta transfer HOST:PORT"};
  MENDFS_CO_TRY_VOID(usable);
  MENDFS_CO_TRY(const std::optional<ClusterRecord> own, member_.names().cluster());
  if (own && own->cluster != usable->cluster)
    co_return Error{ErrorCode::Refused,
                    fmt::format("the checkpoint {} is of the filesystem {}, and this is {}: take another one", name,
                                to_string(usable->cluster), to_string(own->cluster))};
  if (own) MENDFS_CO_TRY_VOID(check_not_given_up(name, *usable));
  MENDFS_CO_TRY_VOID(check_alone(name));
  co_await until_changes_are_told(&env_.loop, &member_.names());
  MENDFS_CO_TRY_VOID(check_alone(name));
  MENDFS_CO_TRY_VOID(co_await check_keeps_holds(name, std::move(usable->holds)));
  MENDFS_CO_TRY(std::string saved, co_await save_present(name));
  MENDFS_CO_TRY(const std::uint64_t epoch, member_.names().epoch());
  MENDFS_CO_TRY(std::optional<ClusterRecord> cluster, member_.names().cluster());
  Restored present{.index = 0, .over = std::max(epoch, member_.restored_over())};
  std::set<std::string> dataservers;
  if (cluster) dataservers.insert(cluster->addresses.begin(), cluster->addresses.end());
  // A restore that is still looking for them knows them from there only.
  const Result<std::vector<std::string>> named = named_dataservers(env_.disk);
  if (named.ok()) dataservers.insert(named->begin(), named->end());
  dataservers.erase(std::string());
  present.dataservers.assign(dataservers.begin(), dataservers.end());
  MENDFS_CO_TRY_VOID(co_await ask_for_restore(env_.disk, name, std::move(present)));
  background_.spawn(start_anew(std::move(name), std::move(turn)));
  co_return rpc::Value(std::move(saved));
}

Task<Result<void>> Checkpoints::check_keeps_holds(std::string name, Holds its) {
  MENDFS_CO_TRY(const Holds holds, co_await find_holds(member_.names(), env_.loop.wall_now()));
  const SnapshotId dropped = find_dropped_hold(holds, its);
  if (dropped == 0) co_return Result<void>();
  MENDFS_CO_TRY(const std::optional<SnapshotRecord> snapshot, member_.names().snapshot(dropped));
  co_return take_permit(env_.disk, "allow-restore",
                        fmt::format("the checkpoint {} lacks the hold of the snapshot {}", name,
                                    as_one_line(snapshot.value_or(SnapshotRecord()).name)));
}

/// The way back from the wrong checkpoint. Nothing: there are no names yet.
Task<Result<std::string>> Checkpoints::save_present(std::string wanted) {
  Result<std::string> made = co_await make_in_turn(wanted);
  if (made.ok()) {
    MENDFS_CO_TRY_VOID(co_await add_saved_checkpoint(env_.disk, *made));
    co_return made;
  }
  if (made.code() == ErrorCode::NotFound) co_return std::string();
  co_return Error{made.code(), fmt::format("the present metadata cannot be saved first ({}). To lose it, stop the "
                                           "metaserver, write {} into the file {} in its directory, and start it",
                                           made.error().message, wanted, kRestoreName)};
}

/// Also if there was none.
Result<bool> Checkpoints::is_restore_accepted() {
  MENDFS_TRY(const RestoreRecord last, member_.names().last_restore());
  return member_.restored_over() == 0 && last.epoch <= accepted_here(env_.disk);
}

/// The next restore takes it out of the metadata.
Task<Result<void>> Checkpoints::note_accepted() {
  MENDFS_CO_TRY(const AcceptedLoss loss, member_.names().accepted_loss());
  if (loss.epoch > accepted_here(env_.disk)) MENDFS_CO_TRY_VOID(co_await accept_here(env_.disk, loss.epoch));
  co_return forget_saved_checkpoints(env_.disk);
}

/// Once a restore is accepted, bytes are overwritten that the checkpoints which it has undone take for frozen.
Result<void> Checkpoints::check_not_given_up(const std::string& name, const CheckpointFacts& facts) {
  MENDFS_TRY(const bool is_accepted, is_restore_accepted());
  MENDFS_TRY(const AcceptedLoss loss, member_.names().accepted_loss());
  if (facts.epoch >= (is_accepted ? loss.epoch : accepted_here(env_.disk))) return {};
  MENDFS_TRY(const bool is_kept, member_.names().has_kept(facts.index, facts.epoch));
  if (is_kept) return {};
  if (!is_accepted)
    return Error{ErrorCode::Refused, fmt::format("the checkpoint {} may have been given up with an earlier restore. "
                                                 "Undo the last restore first, and try again from there",
                                                 name)};
  return Error{ErrorCode::Refused,
               fmt::format("a restore has undone changes that the checkpoint {} has, and was accepted. Its clones and "
                           "snapshots may have other bytes by now. Take an older or a newer checkpoint",
                           name)};
}

/// The others would go on with what they have. So they leave first, and come back as new members.
Result<void> Checkpoints::check_alone(const std::string& name) {
  if (member_.is_alone()) return {};
  std::string removals;
  std::string additions;
  for (const raft::Member& other : member_.replica()->configuration().members) {
    if (other.id == member_.introduce().id) continue;
    removals += fmt::format("mend meta remove {}; ", other.address);
    additions += fmt::format("; mend meta add {}", other.address);
  }
  return Error{
      ErrorCode::Refused,
      fmt::format("a checkpoint is restored by a metaserver that is alone. Type in this order: {}mend checkpoint "
                  "restore {}. Then stop the others, move their directories away, start them again, and type: {}",
                  removals, name, additions.substr(std::min<std::size_t>(2, additions.size())))};
}

Task<void> Checkpoints::start_anew(std::string name, Mutex::Lock turn) {
  co_await sleep_for(env_.loop, kStartAnewAfter);
  on_restore_();
  member_.fail(Error{ErrorCode::Unavailable, fmt::format("it starts anew from the checkpoint {}", name)});
  (void)turn;
}

Task<Result<rpc::Value>> Checkpoints::gone(Parameters parameters) {
  MENDFS_CO_TRY(const std::uint64_t from, rpc::as_integer(parameters, 0, "from"));
  MENDFS_CO_TRY(const answers::GonePage page, read_gone_files(env_.disk, from));
  co_return rpc::to_value(page);
}

}  // namespace mendfs::metaserver
