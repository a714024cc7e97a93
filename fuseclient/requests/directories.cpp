// Open directories.
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "fuseclient/requests/deleted_inodes.h"
#include "fuseclient/requests/directory_stream.h"
#include "fuseclient/requests/operations.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/requests/session.h"
#include "protocol/meta/folder_ioctl.h"

namespace mendfs::fuse {
namespace {

using client::Filesystem;

void opendir(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  file->fh = Session::of(request).directories().new_handle();
  Requests::of(request).start(
      request, [&](Filesystem&) { return check_may_open(Requests::of(request), fuse_req_ctx(request)->pid, inode); },
      [file = *file](fuse_req_t opened) { fuse_reply_open(opened, &file); });
}

void start_list(fuse_req_t request, fuse_ino_t inode, std::size_t size, off_t offset, const fuse_file_info* file,
                ListForm form) {
  Requests::of(request).start(
      request,
      [request, stream = &Session::of(request).directories().stream(file->fh, inode), offset, size,
       form](Filesystem& fs) { return stream->list(&fs, request, static_cast<std::uint64_t>(offset), size, form); },
      [](fuse_req_t answered, const std::string& entries) {
        fuse_reply_buf(answered, entries.data(), entries.size());
      });
}

void readdir(fuse_req_t request, fuse_ino_t inode, std::size_t size, off_t offset, fuse_file_info* file) {
  start_list(request, inode, size, offset, file, ListForm::Names);
}

void readdirplus(fuse_req_t request, fuse_ino_t inode, std::size_t size, off_t offset, fuse_file_info* file) {
  start_list(request, inode, size, offset, file, ListForm::NamesWithAttributes);
}

void releasedir(fuse_req_t request, fuse_ino_t, fuse_file_info* file) {
  Requests::of(request).do_now([request, handle = file->fh](Filesystem&) {
    Session::of(request).directories().release(handle);
    fuse_reply_err(request, 0);
  });
}

/// A change of a directory is durable as soon as the metaserver has answered it.
void fsyncdir(fuse_req_t request, fuse_ino_t, int, fuse_file_info*) { fuse_reply_err(request, 0); }

/// Its other groups are known only if /proc tells them.
protocol::User user_of(fuse_req_t request) {
  const fuse_ctx& caller = *fuse_req_ctx(request);
  std::vector<gid_t> groups(static_cast<std::size_t>(std::max(fuse_req_getgroups(request, 0, nullptr), 0)));
  const int count = fuse_req_getgroups(request, static_cast<int>(groups.size()), groups.data());
  groups.resize(std::min(groups.size(), static_cast<std::size_t>(std::max(count, 0))));
  groups.push_back(caller.gid);
  return {caller.uid, caller.gid, std::move(groups)};
}

/// A refusal has a sentence, which no errno carries.
Task<Result<std::string>> answer_about_folder(Session& session, pid_t thread, protocol::FolderRequest asked) {
  if (!asked.only_reads()) {
    (void)co_await session.requests().call_of(thread);
    if (session.is_read_only_for(thread))
      co_return protocol::pack_answer(
          Error{ErrorCode::ReadOnly, "this mount is read-only: name the path in another one"});
  }
  const Result<protocol::FolderReply> reply = co_await session.requests().filesystem().ask_folder(std::move(asked));
  co_return protocol::pack_answer(reply);
}

/// The kernel holds no lock meanwhile, so it can forget the names of the folder when some are restored.
void ioctl_on_folder(fuse_req_t request, fuse_ino_t inode, unsigned command, const void* in, std::size_t in_size) {
  if (command != protocol::kFolderIoctl || in_size != sizeof(protocol::FolderIoctl)) {
    fuse_reply_err(request, ENOTTY);
    return;
  }
  std::uint32_t size = 0;
  std::memcpy(&size, in, sizeof size);
  if (size == 0) {
    const std::string framed = pack(protocol::pack_answer(protocol::FolderReply()));
    fuse_reply_ioctl(request, 0, framed.data(), framed.size());
    return;
  }
  const std::string_view bytes(static_cast<const char*>(in), in_size);
  Result<protocol::FolderRequest> asked = unpack<protocol::FolderRequest>(bytes.substr(sizeof size, size));
  if (!asked.ok()) {
    fuse_reply_err(request, EINVAL);
    return;
  }
  asked->top = inode;
  asked->user = user_of(request);
  // Whoever could mount has the key.
  asked->is_admin = asked->user.uid == ::getuid();
  Requests::of(request).start(
      request,
      [&](Filesystem&) {
        return answer_about_folder(Session::of(request), fuse_req_ctx(request)->pid, std::move(*asked));
      },
      [](fuse_req_t answered, const std::string& answer) {
        const std::string framed = pack(answer);  // its size, and its bytes
        fuse_reply_ioctl(answered, 0, framed.data(), framed.size());
      });
}

void ioctl(fuse_req_t request, fuse_ino_t inode, unsigned command, void*, fuse_file_info* file, unsigned flags,
           const void* in, std::size_t in_size, std::size_t) {
  if ((flags & FUSE_IOCTL_DIR) != 0)
    ioctl_on_folder(request, inode, command, in, in_size);
  else if (!take_clone_ioctl(request, command, *file, in, in_size))
    fuse_reply_err(request, ENOTTY);
}

}  // namespace

void add_directory_operations(fuse_lowlevel_ops& operations) {
  operations.opendir = opendir;
  operations.readdir = readdir;
  operations.readdirplus = readdirplus;
  operations.releasedir = releasedir;
  operations.fsyncdir = fsyncdir;
  operations.ioctl = ioctl;
}

}  // namespace mendfs::fuse
