#include "mirror/receive/rollback.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "mirror/base/change_walk.h"
#include "mirror/receive/applier.h"

namespace mendfs::mirror {
namespace {

/// The records that make this step, if the base is the state that the walk leads to.
std::vector<Record> records_of(Step step) {
  std::vector<Record> records;
  if (step.kind == Step::Kind::Enter) records.emplace_back(Enter{step.place, step.is_new, std::nullopt});
  if (step.kind == Step::Kind::Leave) records.emplace_back(Leave{state_of(*step.after)});
  if (step.kind == Step::Kind::Remove) records.emplace_back(Remove{step.place});
  if (step.kind != Step::Kind::File) return records;
  Entry entry;
  entry.place = std::move(step.place);
  entry.state = state_of(*step.after);
  entry.link = step.after->attributes.link_count > 1 ? step.after->origin : 0;
  entry.bytes = Entry::Bytes::Same;
  entry.keep = entry.state.size;
  records.emplace_back(std::move(entry));
  records.emplace_back(EntryEnd());
  return records;
}

}  // namespace

Task<Result<void>> check_rollback(Folder& folder, InodeNumber to) {
  MENDFS_CO_TRY(const std::vector<std::string> paths, co_await folder.folders_with_snapshots());
  for (const std::string& path : paths) {
    InodeNumber live = folder.inode();
    InodeNumber then = to;
    for (const std::string& name : names_in(path)) {
      MENDFS_CO_TRY(const MaybeFile one, co_await find_name(folder.files(), live, name));
      MENDFS_CO_TRY(const MaybeFile other, co_await find_name(folder.files(), then, name));
      if (one && (!other || other->origin != one->origin))
        co_return Error{
            ErrorCode::NotEmpty,
            fmt::format("{}{} would be removed, and has snapshots of its own. Move it out of {} first, or delete those",
                        folder.path(), path, folder.path())};
      live = as_directory(one);
      then = as_directory(other);
    }
  }
  co_return Result<void>();
}

Task<Result<RolledBack>> roll_back(Folder& folder, Snapshot present, Snapshot to, Purpose purpose) {
  Applier::Options options;
  options.base = to.top;
  options.purpose = purpose;
  const std::string links_name = options.links_name = fmt::format(".mend-links-{:x}", present.key.id);
  Applier applier(folder, std::move(options), Applier::Done());
  ChangeWalk walk(folder.files(), present.top, to.top);
  for (;;) {
    MENDFS_CO_TRY(std::optional<Step> step, co_await walk.next());
    if (!step) break;
    std::vector<Record> records = records_of(std::move(*step));
    for (Record& record : records) MENDFS_CO_TRY_VOID(co_await applier.apply(std::move(record)));
  }
  MENDFS_CO_TRY_VOID(co_await applier.settle());
  MENDFS_CO_TRY(MaybeFile links, co_await find_name(folder.files(), folder.inode(), links_name));
  MENDFS_CO_TRY_VOID(co_await remove_tree(folder, folder.inode(), links_name, std::move(links), Removal::Final));
  Applier::Done& done = applier.done();
  MENDFS_CO_TRY_VOID(co_await set_mtime(folder.files(), folder.inode(), done.top_mtime));
  MENDFS_CO_TRY_VOID(co_await folder.files().sync_all());
  co_return RolledBack{done.copied_size, done.other_setting_count, done.sum, std::move(done.lacking),
                       std::move(done.report)};
}

}  // namespace mendfs::mirror
