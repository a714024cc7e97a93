#include "env/posix/disk/file_reads.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <functional>
#include <utility>

#include "env/posix/disk/page_cache.h"

namespace mendfs {
namespace {

using page_cache::page_size;

/// Reads until `size` bytes or the end of the file; negative: errno says why.
ssize_t read_fully(int descriptor, std::byte* target, std::size_t size, std::uint64_t offset) {
  std::size_t done = 0;
  while (done < size) {
    const ssize_t count = ::pread(descriptor, target + done, size - done, static_cast<off_t>(offset + done));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return count;
    if (count == 0) break;
    done += static_cast<std::size_t>(count);
  }
  return static_cast<ssize_t>(done);
}

/// Allocates `count` whole pages, aligned as O_DIRECT requires, and uninitialised.
Buffer allocate_pages(std::size_t count) {
  const Buffer memory = Buffer::allocate((count + 1) * page_size() - 1);
  const std::size_t past_page = reinterpret_cast<std::uintptr_t>(memory.data()) % page_size();
  return memory.slice(past_page == 0 ? 0 : page_size() - past_page, count * page_size());
}

}  // namespace

FileReads::FileReads(const ReadTools& tools, std::shared_ptr<FileDescriptor> descriptor, std::string name)
    : loop_(tools.loop),
      threads_(tools.threads),
      ring_(tools.ring),
      pace_(tools.pace),
      around_(tools.around),
      descriptor_(std::move(descriptor)),
      name_(std::move(name)) {}

/// Whether the page cache had all of it. Less, or nothing, may also mean that it has no more: Linux 5.9 and 5.10 say 0
/// before the end of the file too (readv(2), BUGS).
bool FileReads::copy_cached(std::uint64_t offset, std::span<std::byte> target) const {
  iovec all{target.data(), target.size()};
  const ssize_t count = ::preadv2(descriptor_->get(), &all, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  return count == static_cast<ssize_t>(target.size());
}

void FileReads::fetch_around(std::uint64_t offset, std::size_t size) const {
  const auto [begin, end] = around_.extent(offset, size);
  (void)::posix_fadvise(descriptor_->get(), static_cast<off_t>(begin), static_cast<off_t>(end - begin),
                        POSIX_FADV_WILLNEED);
}

/// Returns false if the filesystem lacks O_DIRECT. Reads through this descriptor see all earlier writes, because the
/// kernel first writes out the dirty pages of their range.
bool FileReads::open_direct() {
  if (direct_ == nullptr) {
    const std::string same = fmt::format("/proc/self/fd/{}", descriptor_->get());
    direct_ = std::make_shared<FileDescriptor>(::open(same.c_str(), O_RDONLY | O_CLOEXEC | O_DIRECT));
  }
  return direct_->valid();
}

/// Straight from the device into the memory that is returned. Nothing: the page cache has it or should have it, or it
/// cannot be done.
Task<std::optional<Buffer>> FileReads::read_past_cache(std::uint64_t offset, std::size_t size) {
  if (!ring_.works() || !open_direct()) co_return std::nullopt;
  if (page_cache::has_all(descriptor_->get(), offset, size) || !pace_.is_quick()) co_return std::nullopt;
  const std::size_t skip = offset % page_size();
  const Buffer pages = allocate_pages(page_cache::pages_of(offset, size, page_size()).count);
  const Time began = loop_.now();
  const int count = co_await ring_.read(direct_, pages, offset - skip);
  // Less, at the end of the file or after an error, is for the page cache's way to sort out.
  if (count < static_cast<int>(skip + size)) co_return std::nullopt;
  pace_.note(size, began, loop_.now());
  co_return pages.slice(skip, size);
}

Task<Result<Buffer>> FileReads::read(std::shared_ptr<FileReads> self, std::uint64_t offset, std::size_t size,
                                     Reading how) {
  const std::uint64_t before = std::exchange(self->last_offset_, offset);
  if (how == Reading::Passing) {
    std::optional<Buffer> passed = co_await self->read_past_cache(offset, size);
    if (passed) co_return std::move(*passed);
  }
  Buffer buffer = Buffer::allocate(size);
  const bool is_cached = self->copy_cached(offset, buffer.writable());
  if (how == Reading::Around) self->around_.note(is_cached);
  if (is_cached) co_return buffer;
  self->fetch_around(offset, size);
  const Time began = self->loop_.now();
  Result<Buffer> fetched = co_await fetch(self, offset, std::move(buffer));
  self->around_.note_fetch(offset > before ? offset - before : before - offset, self->loop_.now() - began);
  co_return fetched;
}

Task<Result<Buffer>> FileReads::fetch(std::shared_ptr<FileReads> self, std::uint64_t offset, Buffer buffer) {
  const std::size_t size = buffer.size();
  if (self->ring_.works()) {
    const int count = co_await self->ring_.read(self->descriptor_, buffer, offset);
    if (count == static_cast<int>(size)) co_return buffer;
  }
  // An error is met again here, and reported.
  std::function<Result<Buffer>()> job = [self, offset, size] { return self->read_now(offset, size); };
  co_return co_await run_on(self->threads_, self->loop_, std::move(job));
}

Result<Buffer> FileReads::read_now(std::uint64_t offset, std::size_t size) const {
  Buffer buffer = Buffer::allocate(size);
  const ssize_t count = read_fully(descriptor_->get(), buffer.writable().data(), size, offset);
  if (count < 0) {
    const int error_number = errno;
    return error_from_errno(error_number, "read " + name_);
  }
  return buffer.slice(0, static_cast<std::size_t>(count));
}

}  // namespace mendfs
