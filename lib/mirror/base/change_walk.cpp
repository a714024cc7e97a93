#include "mirror/base/change_walk.h"

#include <fmt/core.h>

#include <iterator>
#include <utility>

namespace mendfs::mirror {

Task<Result<std::optional<Step>>> ChangeWalk::next() {
  if (after_ != 0) {
    Step top{Step::Kind::Enter, {}, "", before_ == 0, {}, {}};
    MENDFS_CO_TRY(top.before, co_await find_name(files_, before_, std::string()));
    MENDFS_CO_TRY(top.after, co_await see_inode(files_, after_));
    after_ = 0;
    co_return std::optional(enter(std::move(top), true));
  }
  while (!folders_.empty()) {
    Open& folder = folders_.back();
    if (!folder.left.empty()) {
      protocol::SeenPair pair = std::move(folder.left.front());
      folder.left.pop_front();
      MENDFS_CO_TRY(std::optional<Step> step, look_at(std::move(pair)));
      if (step) co_return step;
    } else if (!folder.is_read) {
      MENDFS_CO_TRY_VOID(co_await read_page());
    } else {
      Step leave = std::move(folder.leave);
      leave.path = path_;
      path_.resize(folder.parent_path_size);
      folders_.pop_back();
      co_return std::optional(std::move(leave));
    }
  }
  co_return std::optional<Step>();
}

Task<Result<void>> ChangeWalk::read_page() {
  Open& folder = folders_.back();
  protocol::CompareRequest request;
  request.before = folder.before;
  request.after = as_directory(folder.leave.after);
  request.cookie = folder.cookie;
  request.with_unchanged = folder.leave.is_new || whole_.contains(path_) || whole_.has_below(path_);
  MENDFS_CO_TRY(protocol::CompareRequest::Answer page, co_await files_.compare(request));
  std::ranges::move(page.pairs, std::back_inserter(folder.left));
  folder.cookie = page.next;
  folder.is_read = page.end;
  co_return Result<void>();
}

Result<std::optional<Step>> ChangeWalk::look_at(protocol::SeenPair pair) {
  const Open& folder = folders_.back();
  Step step{Step::Kind::File,       {pair.cookie, pair.name}, path_ + "/" + pair.name, false,
            std::move(pair.before), std::move(pair.after)};
  if (step.place < folder.first || (!step.after && folder.leave.is_new)) return std::optional<Step>();
  step.is_new = folder.leave.is_new || whole_.contains(step.path);
  if (pair.is_unchanged && !step.is_new && !whole_.has_below(step.path)) return std::optional<Step>();
  if (!step.after) step.kind = Step::Kind::Remove;
  if (as_directory(step.after) == 0) return std::optional(std::move(step));
  if (folders_.size() > kFolderDepthMax)
    return Error{ErrorCode::NameTooLong, fmt::format("it has more than {} folders within each other", kFolderDepthMax)};
  step.kind = Step::Kind::Enter;
  step.is_new = step.is_new || !step.before || step.before->origin != step.after->origin;
  const bool is_on_way = step.place == folder.first;
  return std::optional(enter(std::move(step), is_on_way));
}

Step ChangeWalk::enter(Step step, bool is_on_way) {
  Open folder{step, as_directory(step.before), path_.size()};
  folder.leave.kind = Step::Kind::Leave;
  folder.leave.path = std::string();
  if (is_on_way && folders_.size() < from_.size()) {
    folder.first = from_[folders_.size()];
    folder.cookie = std::max<std::uint64_t>(folder.first->cookie, 1) - 1;
  }
  folders_.push_back(std::move(folder));
  path_ = step.path;
  return step;
}

}  // namespace mendfs::mirror
