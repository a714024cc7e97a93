#include "env/posix/disk/posix_file.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <limits.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>
#include <vector>

#include "env/posix/disk/page_cache.h"

namespace mendfs {
namespace {

/// Files are extended by up to so much with written zeros: their small syncs then write no metadata (79 us instead of
/// 145). Beyond it they only get their space, as their bytes would be written twice.
constexpr std::uint64_t kZeroedSizeMax = 16u << 20;

/// Of a file at once; the next write-out covers what came meanwhile.
constexpr int kWritebacksMax = 2;
/// Less keeps no sync waiting, and is not worth waking a thread.
constexpr std::size_t kWritebackSizeMin = 256u << 10;

/// Takes `written` bytes off the front of the pieces still to be written.
void consume(std::span<iovec>& pieces, std::size_t written) {
  while (!pieces.empty() && written >= pieces.front().iov_len) {
    written -= pieces.front().iov_len;
    pieces = pieces.subspan(1);
  }
  if (pieces.empty()) return;
  pieces.front().iov_base = static_cast<std::byte*>(pieces.front().iov_base) + written;
  pieces.front().iov_len -= written;
}

/// Above all messages that are to be sent: others go on with them while this process waits for the device.
Task<void> until_ready_work_is_done(Loop& loop) {
  auto [promise, future] = make_promise<Unit>(loop);
  loop.post([done = promise] { done.set({}); });
  (void)co_await future;
}

/// On btrfs what is reserved is of no use to a file that is copied on write, and only an empty one can be spared that.
/// Other filesystems refuse, and have no need of it. btrfs keeps no checksums of such a file: ours are in it.
void write_in_place(const FileDescriptor& descriptor) {
  int flags = 0;
  if (::ioctl(descriptor.get(), FS_IOC_GETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  (void)::ioctl(descriptor.get(), FS_IOC_SETFLAGS, &flags);
}

Result<void> sync_descriptor(const FileDescriptor& descriptor, const std::string& name) {
  while (::fdatasync(descriptor.get()) != 0)
    if (errno != EINTR) return failure("sync", name);
  return {};
}

/// The next append changes the last page. If that were on its way, a hard disk would seek back to write it once more.
void write_out_whole_pages(const FileDescriptor& descriptor) {
  struct stat status {};
  if (::fstat(descriptor.get(), &status) != 0) return;
  const off_t size = status.st_size - status.st_size % static_cast<off_t>(page_cache::page_size());
  (void)::sync_file_range(descriptor.get(), 0, size, SYNC_FILE_RANGE_WRITE);
}

}  // namespace

Error failure(const char* operation, const std::string& name) {
  const int error_number = errno;
  return error_from_errno(error_number, fmt::format("{} {}", operation, name));
}

PosixFile::PosixFile(const ReadTools& tools, SyncPace& sync_pace, FileDescriptor descriptor, std::string name)
    : loop_(tools.loop),
      threads_(tools.threads),
      sync_pace_(sync_pace),
      descriptor_(std::make_shared<FileDescriptor>(std::move(descriptor))),
      reads_(std::make_shared<FileReads>(tools, descriptor_, name)),
      name_(std::move(name)) {}

Result<void> PosixFile::write(std::uint64_t offset, std::span<const ByteView> pieces) {
  for (const ByteView& piece : pieces) *unsynced_size_ += piece.size();
  std::vector<iovec> vectors;
  vectors.reserve(pieces.size());
  for (const ByteView& piece : pieces) vectors.push_back({const_cast<std::byte*>(piece.data()), piece.size()});
  std::span<iovec> rest = vectors;
  consume(rest, 0);
  while (!rest.empty()) {
    const int count = static_cast<int>(std::min<std::size_t>(rest.size(), IOV_MAX));
    const ssize_t written = ::pwritev(descriptor_->get(), rest.data(), count, static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return failure("write", name_);
    offset += static_cast<std::uint64_t>(written);
    dirty_size_ += static_cast<std::size_t>(written);
    consume(rest, static_cast<std::size_t>(written));
  }
  return {};
}

Task<Result<Buffer>> PosixFile::read(std::uint64_t offset, std::size_t size, Reading how) {
  return FileReads::read(reads_, offset, size, how);
}

Result<Buffer> PosixFile::read_now(std::uint64_t offset, std::size_t size) { return reads_->read_now(offset, size); }

Task<Result<void>> PosixFile::sync() {
  // The file may be gone once something has been waited for.
  Loop& loop = loop_;
  ThreadPool& threads = threads_;
  SyncPace& pace = sync_pace_;
  const std::shared_ptr<std::size_t> unsynced = unsynced_size_;
  std::function<Result<void>()> job = [descriptor = descriptor_, name = name_] {
    return sync_descriptor(*descriptor, name);
  };
  co_await until_ready_work_is_done(loop);
  const std::size_t size = std::exchange(*unsynced, 0);
  const Time began = loop.now();
  Result<void> synced;
  if (size <= SyncPace::kSizeMax && pace.is_quick()) {
    synced = job();
  } else {
    synced = co_await run_on(threads, loop, std::move(job));
  }
  pace.note(size, loop.now() - began);
  co_return synced;
}

Result<void> PosixFile::sync_now() {
  *unsynced_size_ = 0;
  return sync_descriptor(*descriptor_, name_);
}

Result<std::uint64_t> PosixFile::size() {
  struct stat status {};
  if (::fstat(descriptor_->get(), &status) != 0) return failure("stat", name_);
  return static_cast<std::uint64_t>(status.st_size);
}

Result<void> PosixFile::truncate(std::uint64_t size) {
  if (::ftruncate(descriptor_->get(), static_cast<off_t>(size)) != 0) return failure("truncate", name_);
  return {};
}

Result<void> PosixFile::preallocate(std::uint64_t size) {
  MENDFS_TRY(const std::uint64_t present, this->size());
  if (size <= present) return {};
  if (present == 0) write_in_place(*descriptor_);
  int error_number = 0;
  do {
    error_number =
        ::posix_fallocate(descriptor_->get(), static_cast<off_t>(present), static_cast<off_t>(size - present));
  } while (error_number == EINTR);
  if (error_number != 0) return error_from_errno(error_number, fmt::format("reserve space for {}", name_));
  if (size - present <= kZeroedSizeMax) return write_zeros(present, size);
  return {};
}

Result<void> PosixFile::write_zeros(std::uint64_t begin, std::uint64_t end) {
  static constexpr std::array<std::byte, 64 << 10> kZeros{};
  while (begin < end) {
    const std::size_t count = static_cast<std::size_t>(std::min<std::uint64_t>(kZeros.size(), end - begin));
    const std::array<ByteView, 1> piece{ByteView(kZeros).first(count)};
    MENDFS_TRY_VOID(write(begin, piece));
    begin += count;
  }
  return {};
}

void PosixFile::start_writeback() {
  // On a thread: it blocks while the device's queue is full. The others are for reads and syncs.
  if (dirty_size_ < kWritebackSizeMin || writebacks_->load() == kWritebacksMax) return;
  dirty_size_ = 0;
  ++*writebacks_;
  threads_.submit([descriptor = descriptor_, count = writebacks_] {
    write_out_whole_pages(*descriptor);
    --*count;
  });
}

}  // namespace mendfs
