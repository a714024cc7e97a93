#include "metaserver/group/way_back.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <memory>
#include <sstream>
#include <utility>

#include "base/page_size.h"
#include "env/future.h"
#include "metaserver/group/holds.h"
#include "metaserver/group/restore.h"
#include "metaserver/namespace/tree_walk.h"

namespace mendfs::metaserver {
namespace {

constexpr const char* kWayBackName = "way-back";
constexpr const char* kAcceptedHereName = "restore-accepted";
constexpr std::size_t kWayBackSizeMax = 1U << 20;
constexpr std::size_t kUntoldAtOnce = 512;
constexpr std::size_t kSurplusNamedMax = 20;

Result<std::unique_ptr<Kv>> open_saved(Env& env, const std::string& name) {
  // Opening a checkpoint that does not exist would create it.
  MENDFS_TRY_VOID(env.disk.list(checkpoint_path(name)));
  return env.kv.open(checkpoint_path(name));
}

Result<void> count_lacking_snapshots(Namespace& saved, Namespace& present, answers::CheckpointSurplus& only) {
  MENDFS_TRY(const auto snapshots, saved.snapshots(0, SIZE_MAX));
  for (const auto& [id, snapshot] : snapshots) {
    MENDFS_TRY(const std::optional<SnapshotRecord> own, present.snapshot(id));
    if (snapshot.is_deleted() || (own && !own->is_deleted())) continue;
    if (++only.snapshot_count > kSurplusNamedMax) continue;
    MENDFS_TRY(const std::string folder, saved.path_of(snapshot.folder));
    only.snapshots.push_back({fmt::format("{}/{}/{}", folder, protocol::kSnapshotsName, snapshot.name)});
  }
  return {};
}

Result<void> count_lacking_file(const TreeWalk::Entry& entry, Namespace& present, answers::CheckpointSurplus& only) {
  if (!S_ISREG(entry.attributes.mode)) return {};
  const Result<InodeRecord> own = present.record(entry.attributes.inode);
  if (!own.ok() && own.code() != ErrorCode::StaleHandle) return own.error();
  if (own.ok() && (!own->is_orphan() || own->trash_count > 0)) return {};
  only.bytes += std::min(entry.attributes.size, UINT64_MAX - only.bytes);
  if (++only.file_count <= kSurplusNamedMax) only.files.push_back({entry.path});
  return {};
}

/// A restore tells the truncate again, and the way back then takes its size for the newest. So that size must include
/// what was written after the truncate.
Result<void> add_later_growth(Namespace& saved, PendingCuts& file) {
  if (file.truncated_at == 0) return {};
  MENDFS_TRY(const InodeRecord record, saved.record(file.inode));
  std::optional<protocol::Truncate>& truncate = (file.record.truncate ? file.record : file.before.back()).truncate;
  if (truncate) truncate->size = std::max(truncate->size, record.attributes.size);
  return {};
}

Task<Result<Holds>> find_saved_holds(Env& env, std::string name) {
  MENDFS_CO_TRY(const std::unique_ptr<Kv> kv, open_saved(env, name));
  Namespace saved(*kv);
  MENDFS_CO_TRY_VOID(saved.load());
  co_return co_await find_holds(saved, env.loop.wall_now());
}

}  // namespace

std::vector<std::string> saved_checkpoints(Disk& disk) {
  const Result<std::string> text = read_small_file(disk, kWayBackName, kWayBackSizeMax);
  std::istringstream words(text.ok() ? *text : std::string());
  return {std::istream_iterator<std::string>(words), std::istream_iterator<std::string>()};
}

Task<Result<void>> add_saved_checkpoint(Disk& disk, std::string name) {
  std::vector<std::string> names = saved_checkpoints(disk);
  names.push_back(std::move(name));
  co_return co_await replace_file(disk, kWayBackName, fmt::format("{}\n", fmt::join(names, "\n")));
}

Result<void> forget_saved_checkpoints(Disk& disk) {
  if (saved_checkpoints(disk).empty()) return {};
  return disk.remove_now(kWayBackName);
}

std::uint64_t accepted_here(Disk& disk) {
  const Result<std::string> text = read_small_file(disk, kAcceptedHereName, kWayBackSizeMax);
  return text.ok() ? std::strtoull(text->c_str(), nullptr, 10) : 0;
}

Task<Result<void>> accept_here(Disk& disk, std::uint64_t epoch) {
  const Result<void> written = co_await replace_file(disk, kAcceptedHereName, fmt::format("{}\n", epoch));
  // The gate and a checkpoint may write it at once. Then one renames the new file, and the other misses it.
  if (written.code() == ErrorCode::NotFound && accepted_here(disk) >= epoch) co_return co_await disk.sync_directory("");
  co_return written;
}

Task<Result<std::vector<protocol::CutRecord>>> find_untold_in_checkpoint(Env& env, ClusterId cluster,
                                                                         std::string name) {
  MENDFS_CO_TRY(const std::unique_ptr<Kv> kv, open_saved(env, name));
  Namespace saved(*kv);
  MENDFS_CO_TRY_VOID(saved.load());
  MENDFS_CO_TRY(const std::optional<ClusterRecord> own, saved.cluster());
  std::vector<protocol::CutRecord> records;
  MENDFS_CO_TRY(const std::uint64_t epoch, saved.epoch());
  if (!own || own->cluster != cluster || epoch < accepted_here(env.disk)) co_return records;
  for (const auto queue : {&Namespace::unacknowledged_cuts, &Namespace::deletions}) {
    for (InodeNumber after = 0;;) {
      const auto read_page = [&] { return (saved.*queue)(after, page_size(kUntoldAtOnce)); };
      MENDFS_CO_TRY(std::vector<PendingCuts> page, co_await saved.without_blocking(read_page));
      if (page.empty()) break;
      after = page.back().inode;
      for (PendingCuts& file : page) {
        MENDFS_CO_TRY_VOID(add_later_growth(saved, file));
        records.insert(records.end(), file.before.begin(), file.before.end());
        if (!file.record.deleted) records.push_back(std::move(file.record));
      }
      co_await turn_for_long(env.loop);
    }
  }
  co_return records;
}

Task<Result<bool>> has_dropped_hold(Env& env, Namespace& present) {
  const std::vector<std::string> names = saved_checkpoints(env.disk);
  for (const std::string& name : names) {
    const Result<Holds> holds = co_await find_saved_holds(env, name);
    if (holds.code() == ErrorCode::NotFound || holds.code() == ErrorCode::Corruption) continue;
    if (!holds.ok()) co_return true;
    for (const auto& hold : *holds) {
      MENDFS_CO_TRY(const std::optional<SnapshotRecord> own, present.snapshot(hold.first));
      if (!own || own->is_deleted()) co_return true;
    }
  }
  co_return false;
}

Task<Result<answers::CheckpointSurplus>> find_only_in_checkpoint(Env& env, Namespace& present, std::string name,
                                                                 Time deadline) {
  MENDFS_CO_TRY(const std::unique_ptr<Kv> kv, open_saved(env, name));
  Namespace saved(*kv);
  MENDFS_CO_TRY_VOID(saved.load());
  answers::CheckpointSurplus only;
  MENDFS_CO_TRY_VOID(count_lacking_snapshots(saved, present, only));
  TreeWalk walk(saved);
  while (!walk.is_done() && env.loop.now() < deadline) {
    co_await walk.load();
    MENDFS_CO_TRY(const std::vector<TreeWalk::Entry> entries, walk.next());
    const auto read_own = [&](const TreeWalk::Entry& entry) { return present.record(entry.attributes.inode); };
    co_await present.load_each(entries, read_own);
    for (const TreeWalk::Entry& entry : entries) MENDFS_CO_TRY_VOID(count_lacking_file(entry, present, only));
    co_await turn_for_long(env.loop);
  }
  only.is_all = walk.is_done();
  co_return only;
}

}  // namespace mendfs::metaserver
