#include "mirror/receive/folder_checks.h"

#include <utility>

#include "mirror/base/change_walk.h"
#include "mirror/receive/applier.h"
#include "mirror/receive/guard.h"

namespace mendfs::mirror {

Task<Result<std::optional<std::string>>> find_change(Folder& folder, InodeNumber base, InodeNumber top) {
  ChangeWalk walk(folder.files(), base, top);
  for (;;) {
    MENDFS_CO_TRY(std::optional<Step> step, co_await walk.next());
    if (!step) co_return std::optional<std::string>();
    // A folder is named only if nothing in it is.
    if (step->kind == Step::Kind::Enter || (base == 0 && step->path.empty())) continue;
    if (step->has_other_state() || (step->kind == Step::Kind::File && !have_same_bytes(*step->before, *step->after)))
      co_return std::optional(std::move(step->path));
  }
}

Task<Result<bool>> has_sum(Folder& folder, InodeNumber base, InodeNumber top, std::uint64_t sum) {
  ChangeWalk walk(folder.files(), base, top);
  for (;;) {
    MENDFS_CO_TRY(std::optional<Step> step, co_await walk.next());
    if (!step) co_return sum == 0;
    if (step->after && step->after->was_open) {
      if (protocol::is_in_snapshot(top)) co_return false;
      // The close of a file is reported a little later.
      Result<SeenFile> closed = co_await see_when_closed(folder, std::move(*step->after));
      if (!closed.ok()) co_return Error{closed.code(), folder.path() + step->path + ": " + closed.error().message};
      step->after = std::move(*closed);
    }
    if (step->kind == Step::Kind::Enter || !step->has_other_state()) continue;
    sum -= weigh_change(step->path, step->after ? std::optional(state_of(*step->after)) : std::nullopt);
  }
}

}  // namespace mendfs::mirror
