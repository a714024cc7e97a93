#include "mirror/receive/presence.h"

#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "env/future.h"
#include "env/within.h"
#include "mirror/base/change_walk.h"
#include "mirror/receive/edits.h"
#include "mirror/receive/progress_note.h"

namespace mendfs::mirror {
namespace {

constexpr Duration kPresenceEvery = std::chrono::seconds(5);
/// The last changes of a run come after its last note.
constexpr Duration kPresenceLagsMax = std::chrono::minutes(1);

/// Returns the metaserver's time: that of a change of the folder.
Task<Result<WallTime>> touch_folder(Folder& folder) {
  protocol::SetAttributesRequest nothing;
  nothing.inode = folder.inode();
  MENDFS_CO_TRY(const protocol::Attributes touched, co_await folder.files().set_attributes(nothing));
  co_return touched.ctime;
}

Task<Result<void>> note_presence(Folder& folder) {
  MENDFS_CO_TRY_VOID(co_await folder.check_lock());
  MENDFS_CO_TRY(const WallTime now, co_await touch_folder(folder));
  co_return co_await set_note(folder, std::string(kPresenceName), pack(now, kStreamLevel));
}

}  // namespace

Task<Result<void>> Presence::begin() {
  MENDFS_CO_TRY_VOID(co_await note_presence(folder_));
  scope_.spawn(keep_noting());
  co_return Result<void>();
}

Task<void> Presence::keep_noting() {
  while (state_.ok()) {
    co_await sleep_for(folder_.loop(), kPresenceEvery);
    state_ = co_await note_presence(folder_);
  }
}

Task<void> note_last_presence(Folder& folder) {
  (void)co_await within(folder.loop(), kPresenceEvery, note_presence(folder));
}

Task<Result<bool>> was_changed_in_absence(Folder& folder, InodeNumber base) {
  const Result<std::string> packed = co_await folder.files().get_xattr(folder.inode(), std::string(kPresenceName));
  if (packed.code() == ErrorCode::NoAttribute) co_return true;
  if (!packed.ok()) co_return packed.error();
  const Result<WallTime> present_at = unpack<WallTime>(*packed);
  if (!present_at.ok()) co_return true;
  const WallTime until = std::min(*present_at, INT64_MAX / 2) + kPresenceLagsMax.count();
  MENDFS_CO_TRY(const WallTime now, co_await touch_folder(folder));
  if (now <= until && now >= *present_at) co_return false;
  ChangeWalk walk(folder.files(), base, folder.inode());
  for (;;) {
    MENDFS_CO_TRY(const std::optional<Step> step, co_await walk.next());
    if (!step) co_return false;
    if (!step->after) continue;
    const protocol::Attributes& shown = step->after->attributes;
    // Notes move the ctime of the top, and a dead writer's file gets a new one. Such a file has no mode yet.
    const bool is_own = S_ISREG(shown.mode) && is_unfinished(shown);
    const bool has_other_names = !step->before || step->before->attributes.mtime != shown.mtime;
    if (step->path.empty() ? has_other_names && shown.mtime > until && shown.mtime <= now
                           : !is_own && shown.ctime > until)
      co_return true;
  }
}

}  // namespace mendfs::mirror
