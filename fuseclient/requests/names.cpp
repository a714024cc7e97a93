// Names: look-up, making, removing, linking, renaming.
#include <sys/stat.h>

#include <chrono>
#include <span>
#include <string>
#include <utility>

#include "fuseclient/requests/deleted_inodes.h"
#include "fuseclient/requests/operations.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/requests/session.h"
#include "fuseclient/system/convert.h"
#include "fuseclient/system/process.h"
#include "protocol/meta/mode.h"

namespace mendfs::fuse {
namespace {

using client::Filesystem;
using protocol::Attributes;

/// Answers with the inode behind a name.
auto reply_entry(fuse_ino_t parent, std::string name) {
  return [parent, name = std::move(name)](fuse_req_t request, const Attributes& attributes) {
    const Keep keep = keep_of(Requests::of(request).filesystem(), parent, name, attributes);
    fuse_entry_param entry = to_entry(attributes, keep);
    entry.ino = Session::of(request).root().swapped(entry.ino);  // for NFS the kernel looks up "." and ".."
    if (S_ISDIR(attributes.mode)) Requests::of(request).folder_names().record_entry(attributes.inode, {parent, name});
    fuse_reply_entry(request, &entry);
  };
}

/// Whether the kernel has given up its old name of the folder. It cannot while the rename that waits here has locked
/// the old parent.
Task<bool> drop_old_name(Session& session, InodeNumber folder, FolderNames::Name old, Duration patience) {
  constexpr auto kLookEvery = std::chrono::milliseconds(1);
  Loop& loop = session.requests().loop();
  FolderNames& folders = session.requests().folder_names();
  session.invalidator().drop_name(old.parent, old.name, [&loop, &folders, old] {
    loop.post_from_thread([&folders, old] { folders.forget_name(old); });
  });
  for (const Time end = loop.now() + patience; folders.name_of(folder) == old;) {
    if (loop.now() >= end) co_return false;
    co_await sleep_for(loop, kLookEvery);
  }
  co_return true;
}

/// See last_lookups.h and folder_names.h.
Task<Result<Attributes>> look_up_for(Session& session, pid_t thread, InodeNumber parent, std::string name) {
  constexpr auto kFirstPatience = std::chrono::milliseconds(100);
  constexpr auto kLastPatience = std::chrono::seconds(2);
  Requests& requests = session.requests();
  Filesystem& fs = requests.filesystem();
  LastLookups& lookups = requests.last_lookups();
  Result<Attributes> found = co_await fs.lookup(parent, name);
  if (!found) {
    lookups.forget(thread);
    co_return found;
  }
  // The kernel looks up these two for a file handle of an inode that it does not have, so no descriptor refers to it.
  if ((name == "." || name == "..") && is_deleted(*found)) co_return deleted_inode();
  const InodeNumber inode = found->inode;
  const FolderNames::Name old = requests.folder_names().name_of(inode).value_or(FolderNames::Name());
  const bool is_moved = old.parent != 0 && old.parent != parent;
  // The kernel has no other name of a folder beside this one, and itself refuses a rename between two parents of one.
  const bool is_safe = is_moved || (old.parent == parent && old.name == name);
  LastLookups::Found told{parent, name, inode, found->link_count == 1 || S_ISDIR(found->mode),
                          !is_safe && fs.was_kept_under_other_name(parent, name, inode)};
  bool is_refused = lookups.is_found_twice(thread, std::move(told));
  if (!is_refused && !is_moved) co_return found;
  // The kernel does not say what a lookup is for, and other calls must not get ESTALE: mkdir(2) and link(2) pass it on,
  // and open(2) needs its one second attempt for itself.
  const SystemCall call = co_await requests.call_of(thread);
  const bool renames = call == SystemCall::Rename;
  if (renames && is_moved) {
    const bool is_last = lookups.is_second_attempt(thread);
    const Duration patience = is_last ? Duration(kLastPatience) : Duration(kFirstPatience);
    const bool is_dropped = co_await drop_old_name(session, inode, old, patience);
    is_refused = is_refused || (!is_dropped && !is_last);
  }
  // What was found may be old by now.
  if (!renames || !is_refused) co_return co_await fs.lookup(parent, std::move(name));
  lookups.record_refusal(thread);
  co_return Error{ErrorCode::StaleHandle, "another mount has just renamed it"};
}

void lookup(fuse_req_t request, fuse_ino_t parent, const char* name) {
  Session& session = Session::of(request);
  const pid_t thread = fuse_req_ctx(request)->pid;
  session.requests().start_lookup(
      request, [&](Filesystem&) { return look_up_for(session, thread, parent, name); }, reply_entry(parent, name));
}

// Inodes are known by their number alone. Only the names of folders are kept for the kernel.
void forget(fuse_req_t request, fuse_ino_t inode, std::uint64_t count) {
  Requests::of(request).folder_names().forget(inode, count);
  fuse_reply_none(request);
}

void forget_multi(fuse_req_t request, std::size_t size, fuse_forget_data* all) {
  for (const fuse_forget_data& one : std::span(all, size))
    Requests::of(request).folder_names().forget(one.ino, one.nlookup);
  fuse_reply_none(request);
}

protocol::MakeRequest make_request(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode) {
  protocol::MakeRequest make;
  make.parent = parent;
  make.name = name;
  make.mode = protocol::with_umask(mode, fuse_req_ctx(request)->umask);
  make.uid = fuse_req_ctx(request)->uid;
  make.gid = fuse_req_ctx(request)->gid;
  return make;
}

void start_make(fuse_req_t request, protocol::MakeRequest make) {
  auto reply = reply_entry(make.parent, make.name);
  Requests::of(request).start(
      request, [make = std::move(make)](Filesystem& fs) { return fs.make(make); }, std::move(reply));
}

void mknod(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode, dev_t rdev) {
  protocol::MakeRequest make = make_request(request, parent, name, mode);
  make.rdev = rdev;
  start_make(request, std::move(make));
}

void mkdir(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode) {
  start_make(request, make_request(request, parent, name, S_IFDIR | (mode & 07777)));
}

void symlink(fuse_req_t request, const char* target, fuse_ino_t parent, const char* name) {
  protocol::MakeRequest make = make_request(request, parent, name, S_IFLNK | 0777);
  make.symlink_target = target;
  start_make(request, std::move(make));
}

void create(fuse_req_t request, fuse_ino_t parent, const char* name, mode_t mode, fuse_file_info* file) {
  const bool exclusive = (file->flags & O_EXCL) != 0;
  Requests::of(request).start_open(
      request,
      [make = make_request(request, parent, name, S_IFREG | (mode & 07777)), flags = to_open_flags(file->flags)](
          Filesystem& fs, bool) { return fs.create(make, flags); },
      [file = *file, parent, name = std::string(name)](fuse_req_t created, const client::Opened& opened) mutable {
        Filesystem& fs = Requests::of(created).filesystem();
        file.fh = opened.handle;
        file.keep_cache = opened.keep_cache;
        Session& session = Session::of(created);
        file.direct_io = session.writes_past_cache(file.flags);
        const fuse_entry_param entry = to_entry(opened.attributes, keep_of(fs, parent, name, opened.attributes));
        // -ENOENT: the open was interrupted, and no release will come.
        if (fuse_reply_create(created, &entry, &file) == -ENOENT)
          fs.release(opened.handle);
        else
          session.opened(opened.attributes.inode, file.flags);
      },
      // Another mount was faster. ESTALE makes the kernel look again, check permissions and open what is there.
      exclusive ? OnExists::Refuse : OnExists::LookAgain);
}

void start_remove(fuse_req_t request, fuse_ino_t parent, const char* name, bool directory) {
  protocol::RemoveRequest remove;
  remove.parent = parent;
  remove.name = name;
  remove.directory = directory;
  remove.by = Requests::of(request).actor_of(request);
  Requests::of(request).last_lookups().forget(fuse_req_ctx(request)->pid);
  Requests::of(request).start(
      request, [remove = std::move(remove)](Filesystem& fs) { return fs.remove(remove); }, reply_done);
}

void unlink(fuse_req_t request, fuse_ino_t parent, const char* name) { start_remove(request, parent, name, false); }
void rmdir(fuse_req_t request, fuse_ino_t parent, const char* name) { start_remove(request, parent, name, true); }

void link(fuse_req_t request, fuse_ino_t inode, fuse_ino_t new_parent, const char* new_name) {
  protocol::LinkRequest link_request;
  link_request.inode = inode;
  link_request.parent = new_parent;
  link_request.name = new_name;
  Requests::of(request).start(
      request, [link_request = std::move(link_request)](Filesystem& fs) { return fs.link(link_request); },
      [new_parent, name = std::string(new_name)](fuse_req_t linked, const protocol::Attributes& attributes) {
        Filesystem& fs = Requests::of(linked).filesystem();
        fs.must_not_keep(attributes.inode);
        const Keep keep{.attributes = {}, .name = fs.may_keep_name(new_parent, name, attributes.inode)};
        const fuse_entry_param entry = to_entry(attributes, keep);
        fuse_reply_entry(linked, &entry);
      });
}

Task<Result<void>> rename_for(Requests& requests, pid_t thread, protocol::RenameRequest request) {
  const Result<void> renamed = co_await requests.filesystem().rename(request);
  if (renamed.ok()) {
    const FolderNames::Name from{request.parent, request.name};
    const FolderNames::Name to{request.new_parent, request.new_name};
    requests.folder_names().record_rename(from, to, request.exchange);
  }
  if (renamed.code() == ErrorCode::StaleHandle) requests.last_lookups().record_refusal(thread);
  co_return renamed;
}

void rename(fuse_req_t request, fuse_ino_t parent, const char* name, fuse_ino_t new_parent, const char* new_name,
            unsigned flags) {
  protocol::RenameRequest rename_request;
  rename_request.parent = parent;
  rename_request.name = name;
  rename_request.new_parent = new_parent;
  rename_request.new_name = new_name;
  rename_request.by = Requests::of(request).actor_of(request);
  Requests::of(request).last_lookups().forget(fuse_req_ctx(request)->pid);
  if (Result<void> known = set_rename_flags(flags, rename_request); !known.ok()) {
    Requests::of(request).refuse(request, known.error());
    return;
  }
  Requests& requests = Requests::of(request);
  requests.start(
      request, [&](Filesystem&) { return rename_for(requests, fuse_req_ctx(request)->pid, std::move(rename_request)); },
      reply_done);
}

void readlink(fuse_req_t request, fuse_ino_t inode) {
  Requests::of(request).start(
      request, [inode](Filesystem& fs) { return fs.read_link(inode); },
      [](fuse_req_t answered, const std::string& target) { fuse_reply_readlink(answered, target.c_str()); });
}

}  // namespace

void add_name_operations(fuse_lowlevel_ops& operations) {
  operations.lookup = lookup;
  operations.forget = forget;
  operations.forget_multi = forget_multi;
  operations.mknod = mknod;
  operations.mkdir = mkdir;
  operations.symlink = symlink;
  operations.create = create;
  operations.unlink = unlink;
  operations.rmdir = rmdir;
  operations.link = link;
  operations.rename = rename;
  operations.readlink = readlink;
}

}  // namespace mendfs::fuse
