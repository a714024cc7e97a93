// Open files: bytes in, bytes out.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <utility>

#include "fuseclient/requests/deleted_inodes.h"
#include "fuseclient/requests/operations.h"
#include "fuseclient/requests/requests.h"
#include "fuseclient/requests/session.h"
#include "fuseclient/requests/set_id_bits.h"
#include "fuseclient/system/convert.h"

namespace mendfs::fuse {
namespace {

using client::Filesystem;

/// The kernel's second attempt comes without a name to check, and may stem from the file handle of a deleted file.
Task<Result<client::Opened>> open_again(Requests& requests, pid_t thread, InodeNumber inode, client::OpenFlags flags) {
  MENDFS_CO_TRY_VOID(co_await check_may_open(requests, thread, inode));
  co_return co_await requests.filesystem().open_found(inode, flags);
}

/// Runs an operation that changes the content of a file. It has not started yet.
template <class T>
Task<Result<T>> change_content(Filesystem& fs, InodeNumber inode, Caller caller, Task<Result<T>> operation) {
  MENDFS_CO_TRY_VOID(co_await clear_set_id_bits(fs, inode, caller, FileChange::Content));
  co_return co_await std::move(operation);
}

void open(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  Requests::of(request).start_open(
      request,
      [request, inode, flags = to_open_flags(file->flags)](Filesystem& fs, bool is_second) {
        if (!is_second) return fs.open(inode, flags);
        return open_again(Requests::of(request), fuse_req_ctx(request)->pid, inode, flags);
      },
      [file = *file, inode](fuse_req_t opened_for, const client::Opened& opened) mutable {
        Filesystem& fs = Requests::of(opened_for).filesystem();
        Session& session = Session::of(opened_for);
        file.fh = opened.handle;
        file.keep_cache = opened.keep_cache;
        // What another mount writes must not be read from pages, whose end the kernel learns by itself: it would show
        // zeros, or a part of what was appended. The kernel then refuses to share mapped memory, too. SQLite's
        // write-ahead log needs that, and would be broken if each mount had memory of its own.
        // Nor from pages that may be old, and cannot be dropped now.
        const bool may_have_old_pages = opened.keep_cache && !opened.is_unchanged;
        file.direct_io = session.writes_past_cache(file.flags) || opened.is_written_elsewhere || may_have_old_pages;
        // -ENOENT: the open was interrupted, and no release will come.
        if (fuse_reply_open(opened_for, &file) == -ENOENT)
          fs.release(opened.handle);
        else
          session.opened(inode, file.flags);
      });
}

void read(fuse_req_t request, fuse_ino_t, std::size_t size, off_t offset, fuse_file_info* file) {
  Requests::of(request).start(
      request,
      [handle = file->fh, size, offset](Filesystem& fs) {
        return fs.read(handle, static_cast<std::uint64_t>(offset), static_cast<std::uint32_t>(size));
      },
      [](fuse_req_t answered, const Buffer& bytes) {
        fuse_reply_buf(answered, reinterpret_cast<const char*>(bytes.data()), bytes.size());
      });
}

/// The kernel sends a write in several requests if it is larger than one, or if it goes on behind a page that the
/// kernel's cache does not have in full. Then nobody else's append may come between.
bool may_go_on(std::size_t size, off_t offset, bool is_past_cache) {
  constexpr std::size_t kPage = 4096;
  return size > kRequestSizeMax - kPage || (!is_past_cache && (static_cast<std::size_t>(offset) + size) % kPage == 0);
}

void write(fuse_req_t request, fuse_ino_t inode, const char* bytes, std::size_t size, off_t offset,
           fuse_file_info* file) {
  Session& session = Session::of(request);
  session.writing().wrote(inode, file->writepage != 0 ? 0 : fuse_req_ctx(request)->pid);
  if (file->writepage == 0) session.requests().cuts().record_write(inode);
  const client::WriteFlags flags{.from_page_cache = file->writepage != 0,
                                 .sync = (file->flags & O_DSYNC) != 0,
                                 .append = (file->flags & O_APPEND) != 0,
                                 .may_go_on = may_go_on(size, offset, session.writes_past_cache(file->flags))};
  session.hasher().prepare(
      inode, static_cast<std::uint64_t>(offset), session.keep(bytes, size), client::block_size_of(file->fh),
      [request, inode, handle = file->fh, flags](client::PreparedWrite prepared) {
        Requests::of(request).start(
            request,
            [&](Filesystem& fs) {
              Task<Result<std::uint32_t>> writing = fs.write(handle, std::move(prepared), flags);
              // As on a local disk, a store into a mapping leaves the mode alone.
              if (flags.from_page_cache) return writing;
              return change_content(fs, inode, caller_of(request), std::move(writing));
            },
            [](fuse_req_t answered, std::uint32_t written) { fuse_reply_write(answered, written); });
      });
}

Task<Result<void>> close(Filesystem& fs, InodeNumber inode, client::HandleId handle, std::uint64_t owner,
                         bool may_have_written) {
  // First, since a process that is being killed does not wait for the rest.
  co_await fs.end_locks(inode, owner);
  if (!may_have_written) co_return Result<void>{};
  co_return co_await fs.flush(handle);
}

/// Somebody closes a descriptor, of which there may be others. Also of files that are only read: the process loses its
/// locks of fcntl(2).
void flush(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  Requests& requests = Requests::of(request);
  const bool may_have_written = Session::of(request).writing().may_have_written(inode, fuse_req_ctx(request)->pid);
  if (!may_have_written && !requests.filesystem().has_locks(inode, file->lock_owner)) return reply_done(request);
  requests.start(
      request,
      [inode, handle = file->fh, owner = file->lock_owner, may_have_written](Filesystem& fs) {
        return close(fs, inode, handle, owner, may_have_written);
      },
      reply_done);
}

void fsync(fuse_req_t request, fuse_ino_t, int data_only, fuse_file_info* file) {
  Requests::of(request).start(
      request, [handle = file->fh, data_only](Filesystem& fs) { return fs.fsync(handle, data_only != 0); }, reply_done);
}

void release(fuse_req_t request, fuse_ino_t inode, fuse_file_info* file) {
  Session::of(request).released(inode, file->flags);
  Requests::of(request).do_now([request, handle = file->fh](Filesystem& fs) {
    fs.release(handle);
    reply_done(request);
  });
}

void fallocate(fuse_req_t request, fuse_ino_t inode, int mode, off_t offset, off_t length, fuse_file_info* file) {
  Result<client::AllocateMode> known = to_allocate_mode(mode);
  if (!known.ok()) {
    Requests::of(request).refuse(request, known.error());
    return;
  }
  Session::of(request).writing().wrote(inode, fuse_req_ctx(request)->pid);
  Requests::of(request).start(
      request,
      [&](Filesystem& fs) {
        return change_content(
            fs, inode, caller_of(request),
            fs.allocate(file->fh, *known, static_cast<std::uint64_t>(offset), static_cast<std::uint64_t>(length)));
      },
      reply_done);
}

void lseek(fuse_req_t request, fuse_ino_t, off_t offset, int whence, fuse_file_info* file) {
  if (whence != SEEK_DATA && whence != SEEK_HOLE) {
    Requests::of(request).refuse(request, {ErrorCode::InvalidArgument, "the kernel seeks everything else by itself"});
    return;
  }
  const client::SeekTo what = whence == SEEK_DATA ? client::SeekTo::Data : client::SeekTo::Hole;
  Requests::of(request).start(
      request,
      [handle = file->fh, offset, what](Filesystem& fs) {
        return fs.seek(handle, static_cast<std::uint64_t>(offset), what);
      },
      [](fuse_req_t answered, const std::optional<std::uint64_t>& found) {
        if (found)
          fuse_reply_lseek(answered, static_cast<off_t>(*found));
        else
          fuse_reply_err(answered, ENXIO);
      });
}

void copy_file_range(fuse_req_t request, fuse_ino_t, off_t from_offset, fuse_file_info* from, fuse_ino_t to_inode,
                     off_t to_offset, fuse_file_info* to, std::size_t size, int) {
  Session::of(request).writing().wrote(to_inode, fuse_req_ctx(request)->pid);
  const client::FilePlace source{from->fh, static_cast<std::uint64_t>(from_offset)};
  const client::FilePlace target{to->fh, static_cast<std::uint64_t>(to_offset)};
  Requests::of(request).start(
      request,
      [&](Filesystem& fs) { return change_content(fs, to_inode, caller_of(request), fs.copy(source, target, size)); },
      [](fuse_req_t answered, std::uint64_t copied) { fuse_reply_write(answered, copied); });
}

}  // namespace

void add_file_operations(fuse_lowlevel_ops& operations) {
  operations.open = open;
  operations.read = read;
  operations.write = write;
  operations.flush = flush;
  operations.fsync = fsync;
  operations.release = release;
  operations.fallocate = fallocate;
  operations.lseek = lseek;
  operations.copy_file_range = copy_file_range;
}

}  // namespace mendfs::fuse
