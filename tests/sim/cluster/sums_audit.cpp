#include "tests/sim/cluster/sums_audit.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <map>

#include "tests/sim/cluster/by_path.h"

namespace mendfs::sim {
namespace {

std::string compare_sums(const std::map<std::string, protocol::Attributes>& tree, const std::string& path,
                         const protocol::Amount& told) {
  protocol::Amount least;
  protocol::Amount most;
  std::map<InodeNumber, std::uint32_t> names;
  for (const auto& [below, found] : tree) {
    if (!below.starts_with(path + "/")) continue;
    if (S_ISDIR(found.mode)) {
      ++least.directories;
      continue;
    }
    const std::uint64_t size = S_ISREG(found.mode) ? found.size : 0;
    const std::uint32_t count = ++names[found.inode];
    if (count == 1) most = {most.bytes + size, most.files + 1, 0};
    if (count == found.link_count) least = {least.bytes + size, least.files + 1, least.directories};
  }
  if (told.directories == least.directories && told.files >= least.files && told.files <= most.files &&
      told.bytes >= least.bytes && told.bytes <= most.bytes)
    return "";
  return fmt::format("the sums of {}/ say {} bytes, {} files and {} folders, and a walk finds {}, {} and {}", path,
                     told.bytes, told.files, told.directories, most.bytes, most.files, least.directories);
}

}  // namespace

Task<std::string> find_wrong_sums(client::Filesystem& filesystem) {
  Result<std::map<std::string, protocol::Attributes>> tree = co_await list_tree(filesystem, kRootInode);
  if (!tree.ok()) co_return "the tree cannot be walked: " + tree.error().message;
  (*tree)[""].mode = S_IFDIR;
  for (const auto& entry : *tree) {
    if (!S_ISDIR(entry.second.mode)) continue;
    const Result<protocol::FolderReply> told =
        co_await filesystem.ask_folder(folder_request(folder_op::Measure{}, entry.first));
    const std::string wrong = told.ok() ? compare_sums(*tree, entry.first, told->amount) : told.error().message;
    if (!wrong.empty()) co_return wrong;
  }
  co_return std::string();
}

}  // namespace mendfs::sim
