#include "gateway/files/implied_folders.h"

#include <utility>

#include "protocol/meta/mode.h"

namespace mendfs::gateway {

Task<Result<bool>> is_implied(Tree& tree, protocol::Attributes folder) {
  if ((folder.mode & protocol::kHasS3Record) != 0) co_return false;
  const Result<std::string> mark = co_await tree.in_time(tree.filesystem().get_xattr(folder.inode, kImpliedName));
  if (!mark && mark.code() != ErrorCode::NoAttribute) co_return mark.error();
  co_return mark.ok();
}

Task<void> remove_implied(Tree& tree, Path path) {
  Result<Path> there = co_await tree.existing_part(std::move(path));
  for (; there && there->size() > 1; there->pop_back()) {
    const Result<protocol::ReadDirectoryReply> first = co_await tree.list(*there, 0, 1);
    if (!first || !first->entries.empty()) co_return;
    const Result<protocol::Attributes> folder = co_await tree.find(*there);
    if (!folder) co_return;
    const Result<bool> may_go = co_await is_implied(tree, *folder);
    if (!may_go || !*may_go) co_return;
    Condition unchanged;  // it may become an object meanwhile
    unchanged.if_match = tag_of(*folder);
    const Result<void> removed = co_await tree.remove(*there, std::move(unchanged));
    if (!removed) co_return;
  }
}

}  // namespace mendfs::gateway
