#include "metaserver/group/restore.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <sstream>
#include <utility>

#include "base/page_size.h"
#include "base/text.h"
#include "env/future.h"
#include "metaserver/group/gone_files.h"
#include "metaserver/group/import.h"
#include "metaserver/group/way_back.h"
#include "metaserver/namespace/cold_view.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/namespace/records/state_keys.h"

namespace mendfs::metaserver {
namespace {

/// In the file: the checkpoint is in place.
constexpr const char* kInPlace = "-";
/// In the file: the group is to be left, and has been.
constexpr const char* kRecover = "recover";
constexpr const char* kRecovered = "recovered";
/// In the file: see note_accepting().
constexpr const char* kAccepted = "accepted";
/// In the file: see refuse_restore().
constexpr const char* kRefused = "refused";
constexpr const char* kRestoredName = "state";
constexpr const char* kCopyName = "next.unfinished";      // of the checkpoint, beside it
constexpr const char* kImportName = "import.unfinished";  // the store that is made of an export
constexpr const char* kLogName = "log";
constexpr const char* kMemberName = "member";
constexpr std::size_t kRestoreSizeMax = 1u << 20;
constexpr std::size_t kReadAtOnce = 1000;

/// For what root has copied here.
Error with_advice_on_owner(Error error) {
  if (error.code == ErrorCode::AccessDenied)
    error.message += " (give all in the metaserver's directory to its user, with chown -R)";
  return error;
}

Result<DirectoryEntry> find_checkpoint(Disk& disk, const std::string& name) {
  const Result<std::vector<DirectoryEntry>> checkpoints = disk.list(kCheckpointsName);
  if (checkpoints.code() == ErrorCode::AccessDenied) return with_advice_on_owner(checkpoints.error());
  if (checkpoints.ok())
    for (const DirectoryEntry& entry : *checkpoints)
      if (entry.name == name) return entry;
  return Error{ErrorCode::NotFound,
               fmt::format("there is no checkpoint {}: \"mend checkpoint list\" shows all. An export must lie in the "
                           "folder {} of the metaserver's directory",
                           name, kCheckpointsName)};
}

/// Reads all of it: damage is found before anything is replaced.
Task<Result<void>> read_all(Env& env, Kv* kv) {
  ColdView view(*kv, kv->view());
  std::string next;
  do {
    std::size_t count = 0;
    const std::string begin = std::exchange(next, {});
    ColdView::Visit pass = [&](std::string_view key, std::string_view) {
      if (++count <= page_size(kReadAtOnce)) return true;
      next = key;
      return false;
    };
    MENDFS_CO_TRY_VOID(co_await view.scan(begin, std::string(), std::move(pass)));
    co_await sleep_for(env.loop, Duration(0));
  } while (!next.empty());
  co_return Result<void>();
}

Task<Result<std::unique_ptr<Kv>>> open_checkpoint(Env& env, std::string name) {
  MENDFS_CO_TRY(const DirectoryEntry entry, find_checkpoint(env.disk, name));
  Result<std::unique_ptr<Kv>> kv = Error();
  if (entry.is_directory)
    kv = env.kv.open(checkpoint_path(name));
  else
    kv = co_await import_state(env, checkpoint_path(name), checkpoint_path(kImportName));
  Result<void> usable;
  if (!kv.ok()) usable = kv.error();
  if (usable.ok() && entry.is_directory) usable = co_await read_all(env, kv->get());
  if (usable.ok()) usable = Namespace(**kv).load();
  if (usable.ok()) co_return kv;
  std::string why =
      fmt::format("the checkpoint {} cannot be used: {}", name, with_advice_on_owner(usable.error()).message);
  if (const std::string daily = daily_checkpoint(env.disk); !daily.empty() && daily != name)
    why += fmt::format(" (the checkpoint {} shares no file with it)", daily);
  co_return Error{usable.code(), std::move(why)};
}

Task<Result<CheckpointFacts>> facts_of_checkpoint(Env& env, std::string name) {
  MENDFS_CO_TRY(const std::unique_ptr<Kv> kv, co_await open_checkpoint(env, std::move(name)));
  Namespace names(*kv);
  MENDFS_CO_TRY_VOID(names.load());
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, names.cluster());
  CheckpointFacts facts;
  if (cluster) facts.cluster = cluster->cluster;
  MENDFS_CO_TRY(facts.epoch, names.epoch());
  MENDFS_CO_TRY(facts.holds, co_await find_holds(names, env.loop.wall_now()));
  // The start of a leader changes nothing, and belongs to the epoch that follows it.
  MENDFS_CO_TRY(const std::optional<std::string> start, kv->get(keys::start_index()));
  facts.index = names.applied_index();
  if (start) {
    MENDFS_CO_TRY(const std::uint64_t index, unpack<std::uint64_t>(*start));
    facts.index = index - 1;
  }
  co_return facts;
}

/// If this fails, the store goes with the next checkpoint that is made, as all that are unfinished.
void remove_import(Env& env) {
  if (find_checkpoint(env.disk, kImportName).ok()) (void)env.kv.destroy(checkpoint_path(kImportName));
}

/// A copy of the checkpoint takes the place of the state. Returns the entry that it is as of.
Task<Result<LogIndex>> take_state(Env& env, std::string name) {
  MENDFS_CO_TRY(std::unique_ptr<Kv> kv, co_await open_checkpoint(env, name));
  auto names = std::make_unique<Namespace>(*kv);
  MENDFS_CO_TRY_VOID(names->load());
  const LogIndex index = names->applied_index();
  names.reset();
  // One that was not finished has the name that the copy needs.
  MENDFS_CO_TRY_VOID(env.kv.destroy(checkpoint_path(kCopyName)));
  const Sharing sharing = name == daily_checkpoint(env.disk) ? Sharing::Nothing : Sharing::Files;
  Result<void> copied = co_await kv->copy_to(kCopyName, sharing);
  if (copied.code() == ErrorCode::NoSpace && sharing == Sharing::Nothing) {
    // The next checkpoint becomes the daily one.
    MENDFS_CO_TRY_VOID(env.disk.remove_now(kDailyName));
    copied = co_await kv->copy_to(kCopyName, Sharing::Files);
  }
  MENDFS_CO_TRY_VOID(copied);
  kv.reset();
  MENDFS_CO_TRY_VOID(env.kv.replace(checkpoint_path(kCopyName), kRestoredName));
  co_return index;
}

Result<void> remove_log(Disk& disk) {
  const Result<void> removed = disk.remove_now(kMemberName);
  if (!removed.ok() && removed.code() != ErrorCode::NotFound) return removed;
  const Result<std::vector<DirectoryEntry>> segments = disk.list(kLogName);
  if (segments.code() == ErrorCode::NotFound) return {};
  if (!segments.ok()) return segments.error();
  for (const DirectoryEntry& segment : *segments)
    MENDFS_TRY_VOID(disk.remove_now(std::string(kLogName) + "/" + segment.name));
  return {};
}

struct Wish {
  std::string name;
  Restored restored{.index = 0, .over = 1};  // who writes the file by hand names no epoch
};

/// NotFound: there is no such file.
Result<Wish> read_wish(Disk& disk) {
  MENDFS_TRY(std::string text, read_small_file(disk, kRestoreName, kRestoreSizeMax));
  // An editor has saved it. Else it is taken as it is: the name of an export may have a "#".
  if (text.starts_with("\xEF\xBB\xBF") || text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
    const std::vector<TextLine> lines = content_lines(text);
    text.clear();
    for (const TextLine& line : lines) text += line.text + "\n";
  }
  std::istringstream words(text);
  Wish wish;
  words >> wish.name;
  for (std::string word; words >> word;) {
    if (word.find(':') != std::string::npos)
      wish.restored.dataservers.push_back(word);
    else
      wish.restored.over = std::max<std::uint64_t>(std::strtoull(word.c_str(), nullptr, 10), 1);
  }
  return wish;
}

std::string text_of(const std::string& name, const Restored& restored) {
  return fmt::format("{} {} {}\n", name, restored.over, fmt::join(restored.dataservers, " "));
}

/// A restore that was asked for by hand has saved nothing. Then the newest checkpoint is the way back.
Task<Result<void>> keep_newest_checkpoint(Disk& disk, std::string restored) {
  MENDFS_CO_TRY(const std::vector<std::string> all, checkpoint_names(disk));
  if (all.empty() || all.back() == restored || std::ranges::count(saved_checkpoints(disk), all.back()) > 0)
    co_return Result<void>();
  co_return co_await add_saved_checkpoint(disk, all.back());
}

}  // namespace

Result<std::vector<std::string>> checkpoint_names(Disk& disk) {
  std::vector<std::string> names;
  const Result<std::vector<DirectoryEntry>> entries = disk.list(kCheckpointsName);
  if (entries.code() == ErrorCode::NotFound) return names;
  if (!entries.ok()) return entries.error();
  for (const DirectoryEntry& entry : *entries)
    if (entry.is_directory && !is_unfinished_checkpoint(entry.name)) names.push_back(entry.name);
  // Those that it lacks have come since, and keep the order of their names.
  const Result<std::string> order = read_small_file(disk, kOrderName, kRestoreSizeMax);
  if (order.ok())
    std::ranges::stable_sort(names, {}, [&](const std::string& name) { return order->find(name + "\n"); });
  return names;
}

std::string daily_checkpoint(Disk& disk) {
  const Result<std::string> text = read_small_file(disk, kDailyName, kRestoreSizeMax);
  std::string name = text.ok() ? text->substr(0, text->find('\n')) : std::string();
  return find_checkpoint(disk, name).ok() ? name : std::string();
}

Task<Result<CheckpointFacts>> check_checkpoint(Env& env, std::string name) {
  Result<CheckpointFacts> facts = co_await facts_of_checkpoint(env, std::move(name));
  remove_import(env);
  co_return facts;
}

Task<Result<void>> ask_for_restore(Disk& disk, std::string name, Restored present) {
  co_return co_await replace_file(disk, kRestoreName, text_of(name, present));
}

Task<Result<void>> ask_for_recovery(Disk& disk, Restored present) {
  co_return co_await replace_file(disk, kRestoreName, text_of(kRecover, present));
}

Task<Result<void>> note_accepting(Disk& disk) {
  MENDFS_CO_TRY_VOID(forget_gone_files(disk));
  co_return co_await replace_file(disk, kRestoreName, fmt::format("{}\n", kAccepted));
}

bool is_accepting(Disk& disk) {
  const Result<Wish> wish = read_wish(disk);
  return wish.ok() && wish->name == kAccepted;
}

Result<std::vector<std::string>> named_dataservers(Disk& disk) {
  MENDFS_TRY(Wish wish, read_wish(disk));
  return std::move(wish.restored.dataservers);
}

Task<Result<Restored>> restore_if_asked(Env& env) {
  Result<Wish> asked = read_wish(env.disk);
  if (asked.code() == ErrorCode::NotFound) co_return Restored();
  if (!asked.ok()) co_return with_advice_on_owner(asked.error());
  std::string name = std::move(asked->name);
  Restored restored = std::move(asked->restored);
  if (name == kRefused)
    co_return Error{
        ErrorCode::InvalidArgument,
        fmt::format("the restore in this directory was refused, as another metaserver led the filesystem. If "
                    "that one is gone for good, write the checkpoint's name into the file {} again",
                    kRestoreName)};
  restored.leaves_group = name == kRecover;
  restored.is_recovery = restored.leaves_group || name == kRecovered;
  if (restored.leaves_group) MENDFS_CO_TRY_VOID(forget_gone_files(env.disk));
  if (name == kInPlace || name == kAccepted || restored.is_recovery) co_return restored;
  // An import that broke off may have taken the last space.
  remove_import(env);
  // A power cut must not leave the old state without the wish that says what it is. The file may be root's and
  // not synced, so it is written anew.
  if (!name.empty()) MENDFS_CO_TRY_VOID(co_await ask_for_restore(env.disk, name, restored));
  env.log.warn("the metadata is restored from a checkpoint name={}", name);
  const Result<LogIndex> index = co_await take_state(env, name);
  remove_import(env);
  if (!index.ok())
    co_return Error{index.code(),
                    fmt::format("{}; the metadata is as it was: write the name of another checkpoint into the file {}, "
                                "or delete that file",
                                index.error().message, kRestoreName)};
  restored.index = *index;
  MENDFS_CO_TRY_VOID(remove_log(env.disk));
  MENDFS_CO_TRY_VOID(co_await keep_newest_checkpoint(env.disk, name));
  MENDFS_CO_TRY_VOID(forget_gone_files(env.disk));
  co_return restored;
}

Result<LogIndex> begin_at_state(Env& env) {
  MENDFS_TRY(const std::unique_ptr<Kv> kv, env.kv.open(kRestoredName));
  Namespace names(*kv);
  MENDFS_TRY_VOID(names.load());
  const Result<void> removed = env.disk.remove_now(kMemberName);
  if (!removed.ok() && removed.code() != ErrorCode::NotFound) return removed.error();
  return names.applied_index();
}

Task<Result<void>> note_restored(Disk& disk, Restored restored) {
  co_return co_await replace_file(disk, kRestoreName, text_of(restored.is_recovery ? kRecovered : kInPlace, restored));
}

Task<Result<void>> refuse_restore(Disk& disk) {
  MENDFS_CO_TRY(const Wish wish, read_wish(disk));
  co_return co_await replace_file(disk, kRestoreName, text_of(kRefused, wish.restored));
}

Task<Result<void>> forget_restore(Disk& disk) {
  MENDFS_CO_TRY_VOID(disk.remove_now(kRestoreName));
  co_return co_await disk.sync_directory("");
}

}  // namespace mendfs::metaserver
