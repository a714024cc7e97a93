#include "fuseclient/requests/root_folder.h"

#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <utility>
#include <vector>

#include "base/text.h"

namespace mendfs::fuse {
namespace {

static_assert(FUSE_ROOT_ID == kRootInode);
static_assert(offsetof(fuse_rename_in, newdir) == offsetof(fuse_rename2_in, newdir));

/// Hidden names do not count, because they can be there without any user having made them.
Task<Result<bool>> has_no_names(client::Filesystem* filesystem) {
  constexpr std::uint32_t kFew = 16;
  MENDFS_CO_TRY(const protocol::ReadDirectoryReply page, co_await filesystem->read_directory(kRootInode, 0, kFew));
  co_return page.end&& std::ranges::all_of(page.entries, [](const auto& entry) { return entry.name[0] == '.'; });
}

Task<Result<protocol::Attributes>> make_folder_in(client::Filesystem* filesystem, InodeNumber parent,
                                                  std::string name) {
  protocol::MakeRequest request;
  request.parent = parent;
  request.name = name;
  request.mode = S_IFDIR | 0755;
  request.uid = ::getuid();
  request.gid = ::getgid();
  Result<protocol::Attributes> made = co_await filesystem->make(std::move(request));
  if (made.code() != ErrorCode::Exists) co_return made;
  co_return co_await filesystem->lookup(parent, std::move(name));
}

Error no_such_root(const std::string& subdir, const std::string& reason) {
  // mount.mendfs knows by these first words that another attempt would not help.
  return {ErrorCode::InvalidArgument, as_one_line(fmt::format("cannot mount the folder {}: {}", subdir, reason))};
}

}  // namespace

void RootFolder::translate(fuse_in_header& request) const {
  if (inode_ == kRootInode) return;
  request.nodeid = swapped(request.nodeid);
  if (request.opcode != FUSE_RENAME && request.opcode != FUSE_RENAME2) return;
  auto* const rename = reinterpret_cast<fuse_rename_in*>(&request + 1);
  rename->newdir = swapped(rename->newdir);
}

Task<Result<RootFolder>> find_root_folder(client::Filesystem* filesystem, MountOptions options) {
  std::vector<std::string> names;
  const std::filesystem::path path = std::filesystem::path("/" + options.subdir).lexically_normal().relative_path();
  for (const std::filesystem::path& name : path)
    if (!name.empty()) names.push_back(name.string());
  if (names.empty()) co_return RootFolder();
  MENDFS_CO_TRY(const bool is_new, co_await has_no_names(filesystem));
  InodeNumber folder = kRootInode;
  for (const std::string& name : names) {
    Result<protocol::Attributes> found = co_await filesystem->lookup(folder, name);
    if (found.code() == ErrorCode::NotFound && is_new && !options.read_only)
      found = co_await make_folder_in(filesystem, folder, name);
    if (found.code() == ErrorCode::NotFound)
      co_return no_such_root(options.subdir, "it does not exist. Mount all of the filesystem, and make it there");
    if (found.code() == ErrorCode::NameTooLong) co_return no_such_root(options.subdir, found.error().message);
    if (!found.ok()) co_return found.error();
    if (!S_ISDIR(found->mode)) co_return no_such_root(options.subdir, name + " is a file or a symbolic link");
    folder = found->inode;
  }
  co_return RootFolder(folder);
}

}  // namespace mendfs::fuse
