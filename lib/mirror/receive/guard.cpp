#include "mirror/receive/guard.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "env/future.h"
#include "mirror/base/change_walk.h"
#include "mirror/base/jobs.h"
#include "mirror/receive/edits.h"
#include "protocol/common/timing.h"

namespace mendfs::mirror {
namespace {

constexpr Duration kRemovalTakesMax = std::chrono::minutes(5);

bool has_bytes_of(const SeenFile& live, const SeenFile& before) {
  return live.attributes.size == before.attributes.size &&
         live.attributes.content_change == before.attributes.content_change;
}

/// Each write moves the mtime. A symlink has its target from the beginning, and its mtime later.
bool looks_like(const FileState& live, const FileState& own) {
  if ((live.mode & S_IFMT) != (own.mode & S_IFMT)) return false;
  return S_ISLNK(live.mode) ? live.symlink_target == own.symlink_target
                            : live.size == own.size && live.mtime == own.mtime;
}

bool is_of_base(const SeenFile& live, const Replaced& replaced) {
  return replaced.before && live.origin == replaced.before->origin;
}

bool may_go(const SeenFile& live, const Replaced& replaced) {
  if (is_of_base(live, replaced)) return has_bytes_of(live, *replaced.before);
  const auto is_it = [state = state_of(live)](const FileState& own) { return looks_like(state, own); };
  return std::ranges::any_of(replaced.own, is_it);
}

/// `path` is from the folder that is removed, or empty.
Task<Result<void>> remove_file(Folder& folder, Replaced file, std::string path) {
  client::Filesystem& files = folder.files();
  for (const Time end = folder.loop().now() + kRemovalTakesMax; file.live && folder.loop().now() < end;) {
    if (is_unfinished(file.live->attributes) && !is_of_base(*file.live, file))
      co_return co_await remove_name(files, file.parent, std::move(file.name), false, Removal::Final);
    MENDFS_CO_TRY(const SeenFile live, co_await see_when_closed(folder, std::move(*file.live)));
    if (!may_go(live, file))
      co_return Error{ErrorCode::Refused, "somebody has written " + (path.empty() ? "it" : path.substr(1) + " in it")};
    const protocol::Expected seen{live.origin, live.attributes.change};
    const Result<void> removed = co_await remove_name(files, file.parent, file.name, false, Removal::Final, seen);
    // It was written since, or has only lost another name.
    if (removed.code() != ErrorCode::Stale) co_return removed;
    MENDFS_CO_TRY(file.live, co_await find_name(files, file.parent, file.name));
  }
  co_return file.live ? Error{ErrorCode::Unavailable, "somebody keeps changing " + file.name} : Result<void>();
}

}  // namespace

Task<Result<SeenFile>> see_when_closed(Folder& folder, SeenFile file) {
  for (const Time end = folder.loop().now() + 3 * timing::kSessionLease; file.was_open;) {
    if (folder.loop().now() >= end)
      co_return Error{ErrorCode::Unavailable,
                      "it is open for writing, or its writer died and a dataserver is offline. Try again"};
    co_await sleep_for(folder.loop(), timing::kUnmarkAfter);
    MENDFS_CO_TRY(file, co_await see_inode(folder.files(), file.origin));
  }
  co_return file;
}

Task<Result<void>> check_unwritten(Folder& folder, SeenFile seen) {
  MENDFS_CO_TRY(SeenFile file, co_await see_inode(folder.files(), seen.origin));
  MENDFS_CO_TRY(const SeenFile live, co_await see_when_closed(folder, std::move(file)));
  co_return has_bytes_of(live, seen) ? Result<void>() : Error{ErrorCode::Refused, "somebody has written it"};
}

Task<Result<void>> remove_replaced(Folder& folder, Replaced replaced) {
  const InodeNumber top = as_directory(replaced.live);
  if (top == 0) co_return co_await remove_file(folder, std::move(replaced), std::string());
  ChangeWalk walk(folder.files(), as_directory(replaced.before), top, PathSet(std::vector<std::string>(1)));
  std::vector<InodeNumber> directories(1, replaced.parent);
  for (Jobs jobs(folder.loop());;) {
    MENDFS_CO_TRY(std::optional<Step> step, co_await walk.next());
    if (!step) co_return Result<void>();
    std::string name = step->path.empty() ? replaced.name : step->place.name;
    if (step->kind == Step::Kind::Enter) {
      directories.push_back(step->after->origin);
    } else if (step->kind == Step::Kind::File) {
      Replaced file{directories.back(), std::move(name), std::move(step->after), std::move(step->before)};
      MENDFS_CO_TRY_VOID(co_await jobs.start(remove_file(folder, std::move(file), std::move(step->path))));
    } else if (step->kind == Step::Kind::Leave) {
      directories.pop_back();
      MENDFS_CO_TRY_VOID(co_await jobs.until_done());
      MENDFS_CO_TRY_VOID(
          co_await remove_name(folder.files(), directories.back(), std::move(name), true, Removal::Final));
    }
  }
}

}  // namespace mendfs::mirror
