#include "mirror/send/moves.h"

#include <sys/stat.h>

#include <utility>

#include "mirror/base/change_walk.h"

namespace mendfs::mirror {
namespace {

/// An entry of the table takes about so much beside its path.
constexpr std::size_t kMoveBytes = 100;

}  // namespace

Task<Result<std::optional<Moves::Former>>> Moves::find(SeenFile file) {
  const InodeNumber origin = file.origin;
  if (base_ == 0) co_return std::optional<Former>();
  if (!base_id_) {
    MENDFS_CO_TRY(const SeenFile base, co_await see_inode(files_, base_));
    base_id_ = base.attributes.change;
  }
  // Inodes and snapshots draw their numbers from one counter.
  if (origin >= *base_id_) co_return std::optional<Former>();
  if (!std::exchange(has_walked_, true)) MENDFS_CO_TRY_VOID(co_await walk_back_from(top_));
  const bool has_links = !S_ISDIR(file.attributes.mode) && file.attributes.link_count > 1;
  if (has_links && !by_origin_.contains(origin) && !std::exchange(has_walked_all_, true))
    MENDFS_CO_TRY_VOID(co_await walk_back_from(0));
  const auto found = by_origin_.find(origin);
  co_return found == by_origin_.end() ? std::optional<Former>() : found->second;
}

/// It walks backwards in time. So all that has left its path comes as new, with all below it.
Task<Result<void>> Moves::walk_back_from(InodeNumber later) {
  ChangeWalk walk(files_, later, base_);
  while (size_ < kMovesBytesMax) {
    MENDFS_CO_TRY(std::optional<Step> step, co_await walk.next());
    if (!step) break;
    if (!step->after || step->kind == Step::Kind::Leave) continue;
    const SeenFile& former = *step->after;
    const bool has_left = step->is_new || !step->before || step->before->origin != former.origin;
    const bool is_folder = step->kind == Step::Kind::Enter;
    // A file that keeps this name may have got one more.
    const bool is_linked = !is_folder && step->before && step->before->attributes.link_count > 1;
    const bool is_wanted = later == 0 ? !is_folder && former.attributes.link_count > 1 : has_left || is_linked;
    if (!is_wanted || (!is_folder && (size_ >= kMovesBytesMax / 4 * 3 || whole_.contains(step->path)))) continue;
    size_ += kMoveBytes + step->path.size();
    by_origin_.try_emplace(former.origin, Former{former.attributes.inode, std::move(step->path)});
  }
  co_return Result<void>();
}

}  // namespace mendfs::mirror
