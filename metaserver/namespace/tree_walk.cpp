#include "metaserver/namespace/tree_walk.h"

#include <sys/stat.h>

#include <utility>

namespace mendfs::metaserver {
namespace {

/// Others wait for so many at once.
constexpr std::uint32_t kPageSize = 128;

}  // namespace

Result<std::vector<TreeWalk::Entry>> TreeWalk::next() {
  const Directory at = std::move(left_.back());
  left_.pop_back();
  MENDFS_TRY(protocol::ReadDirectoryReply page, names_.read_directory(at.inode, at.cookie, kPageSize));
  if (!page.end && !page.entries.empty()) left_.push_back({at.inode, at.path, page.entries.back().cookie});
  std::vector<Entry> entries;
  for (protocol::Dentry& found : page.entries) {
    std::string path = at.path + "/" + found.name;
    if (S_ISDIR(found.attributes.mode)) left_.push_back({found.attributes.inode, path, 0});
    entries.push_back({at.inode, std::move(found.name), std::move(path), std::move(found.attributes)});
  }
  return entries;
}

}  // namespace mendfs::metaserver
