#include "tests/sim/cluster/by_path.h"

#include <sys/stat.h>

#include <utility>
#include <vector>

namespace mendfs::sim {
namespace {

std::string last_name_in(const std::string& path) { return path.substr(path.rfind('/') + 1); }
std::string parent_path_of(const std::string& path) { return path.substr(0, path.rfind('/')); }

Task<Result<void>> fill_and_close(client::Filesystem& filesystem, client::HandleId handle, std::string content,
                                  bool is_synced) {
  Buffer bytes = Buffer::copy_of(bytes_of(content));
  client::PreparedWrite prepared = client::prepare_write(0, std::move(bytes), client::block_size_of(handle));
  MENDFS_CO_TRY_VOID(co_await filesystem.write(handle, std::move(prepared)));
  if (is_synced) MENDFS_CO_TRY_VOID(co_await filesystem.fsync(handle, false));
  co_return co_await filesystem.flush(handle);
}

}  // namespace

Task<Result<protocol::Attributes>> find_path(client::Filesystem& filesystem, std::string path) {
  if (path.empty()) co_return co_await filesystem.get_attributes(kRootInode);
  MENDFS_CO_TRY(const protocol::Attributes parent, co_await find_path(filesystem, parent_path_of(path)));
  co_return co_await filesystem.lookup(parent.inode, last_name_in(path));
}

Task<Result<InodeNumber>> make_path(client::Filesystem& filesystem, std::string path, std::uint32_t mode,
                                    std::string content, bool is_synced) {
  MENDFS_CO_TRY(const protocol::Attributes parent, co_await find_path(filesystem, parent_path_of(path)));
  protocol::MakeRequest request;
  request.parent = parent.inode;
  request.name = last_name_in(path);
  request.mode = mode;
  if (!S_ISREG(mode)) {
    request.symlink_target = std::move(content);
    MENDFS_CO_TRY(const protocol::Attributes made, co_await filesystem.make(std::move(request)));
    co_return made.inode;
  }
  client::OpenFlags flags;
  flags.write = true;
  MENDFS_CO_TRY(const client::Opened opened, co_await filesystem.create(std::move(request), flags));
  const Result<void> filled = co_await fill_and_close(filesystem, opened.handle, std::move(content), is_synced);
  filesystem.release(opened.handle);
  if (!filled.ok()) co_return filled.error();
  co_return opened.attributes.inode;
}

Task<Result<void>> clone_to_path(client::Filesystem& filesystem, InodeNumber source, std::string path,
                                 Layout* made_in) {
  MENDFS_CO_TRY(const protocol::Attributes parent, co_await find_path(filesystem, parent_path_of(path)));
  protocol::MakeRequest request;
  request.parent = parent.inode;
  request.name = last_name_in(path);
  request.mode = S_IFREG | 0644;
  client::OpenFlags flags;
  flags.write = true;
  MENDFS_CO_TRY(const client::Opened to, co_await filesystem.create(std::move(request), flags));
  *made_in = to.attributes.layout;
  const Result<client::Opened> from = co_await filesystem.open_found(source, client::OpenFlags());
  const Result<Uuid> offer = from.ok() ? filesystem.offer(from->handle) : from.error();
  Result<void> done = offer.ok() ? Result<void>() : offer.error();
  if (done.ok()) done = co_await filesystem.clone(*offer, to.handle);
  if (done.ok()) done = co_await filesystem.fsync(to.handle, false);
  if (from.ok()) filesystem.release(from->handle);
  filesystem.release(to.handle);
  co_return done;
}

Task<Result<void>> overwrite_path(client::Filesystem& filesystem, std::string path, std::string content) {
  MENDFS_CO_TRY(const protocol::Attributes file, co_await find_path(filesystem, path));
  client::OpenFlags flags;
  flags.write = flags.truncate = true;
  MENDFS_CO_TRY(const client::Opened opened, co_await filesystem.open_found(file.inode, flags));
  const Result<void> filled = co_await fill_and_close(filesystem, opened.handle, std::move(content), true);
  filesystem.release(opened.handle);
  co_return filled;
}

Task<Result<std::string>> content_of_inode(client::Filesystem& filesystem, InodeNumber inode) {
  MENDFS_CO_TRY(const protocol::Attributes found, co_await filesystem.get_attributes(inode));
  if (S_ISLNK(found.mode)) co_return co_await filesystem.read_link(inode);
  MENDFS_CO_TRY(const client::Opened opened, co_await filesystem.open_found(inode, client::OpenFlags()));
  const Result<Buffer> bytes = co_await filesystem.read(opened.handle, 0, static_cast<std::uint32_t>(found.size + 1));
  filesystem.release(opened.handle);
  if (!bytes.ok()) co_return bytes.error();
  co_return std::string(text_of(bytes->view()));
}

Task<Result<std::map<std::string, protocol::Attributes>>> list_tree(client::Filesystem& filesystem, InodeNumber top) {
  std::map<std::string, protocol::Attributes> all;
  std::vector<std::pair<InodeNumber, std::string>> left(1, std::pair(top, std::string()));
  for (std::size_t i = 0; i < left.size(); ++i) {
    for (std::uint64_t cookie = 0;;) {
      MENDFS_CO_TRY(const protocol::ReadDirectoryReply page,
                    co_await filesystem.read_directory(left[i].first, cookie, 256));
      if (page.entries.empty()) break;
      for (const protocol::Dentry& entry : page.entries) {
        const std::string path = left[i].second + "/" + entry.name;
        all[path] = entry.attributes;
        if (S_ISDIR(entry.attributes.mode)) left.emplace_back(entry.attributes.inode, path);
      }
      cookie = page.entries.back().cookie;
    }
  }
  co_return all;
}

Task<Result<void>> remove_path(client::Filesystem& filesystem, std::string path, protocol::Actor by) {
  MENDFS_CO_TRY(const protocol::Attributes parent, co_await find_path(filesystem, parent_path_of(path)));
  MENDFS_CO_TRY(const protocol::Attributes found, co_await filesystem.lookup(parent.inode, last_name_in(path)));
  if (S_ISDIR(found.mode)) {
    MENDFS_CO_TRY(const auto below, co_await list_tree(filesystem, found.inode));
    for (const auto& entry : below)
      if (entry.first.rfind('/') == 0) MENDFS_CO_TRY_VOID(co_await remove_path(filesystem, path + entry.first, by));
  }
  protocol::RemoveRequest request;
  request.parent = parent.inode;
  request.name = last_name_in(path);
  request.directory = S_ISDIR(found.mode);
  request.by = by;
  co_return co_await filesystem.remove(std::move(request));
}

Task<Result<void>> rename_path(client::Filesystem& filesystem, std::string from, std::string to) {
  MENDFS_CO_TRY(const protocol::Attributes parent, co_await find_path(filesystem, parent_path_of(from)));
  MENDFS_CO_TRY(const protocol::Attributes new_parent, co_await find_path(filesystem, parent_path_of(to)));
  protocol::RenameRequest request;
  request.parent = parent.inode;
  request.name = last_name_in(from);
  request.new_parent = new_parent.inode;
  request.new_name = last_name_in(to);
  co_return co_await filesystem.rename(std::move(request));
}

protocol::FolderRequest folder_request(protocol::FolderOperation operation, std::string path) {
  protocol::FolderRequest request;
  request.operation = std::move(operation);
  request.path = std::move(path);
  return request;
}

Task<Result<protocol::FolderReply>> list_all_snapshots(client::Filesystem& filesystem) {
  protocol::FolderRequest request = folder_request(folder_op::ListSnapshots());
  MENDFS_CO_TRY(protocol::FolderReply all, co_await filesystem.ask_folder(request));
  while (!all.next.empty()) {
    request.after = all.next;
    MENDFS_CO_TRY(const protocol::FolderReply page, co_await filesystem.ask_folder(request));
    all.snapshots.insert(all.snapshots.end(), page.snapshots.begin(), page.snapshots.end());
    all.next = page.next;
  }
  co_return all;
}

}  // namespace mendfs::sim
