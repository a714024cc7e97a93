#include "dataserver/store/segment_bytes.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "dataserver/store/format/coalesced_reads.h"

namespace mendfs::store {
namespace {

/// The kernel reads and writes no less.
constexpr std::uint64_t kPageSize = 4096;
/// Not zeros: blocks of zeros would be taken for good, and never be moved to where they can be read.
constexpr std::byte kUnreadable{0xdb};
/// On a disk that has more of them, more lines say nothing new.
constexpr std::size_t kPlacesLoggedMax = 100;

void log_unreadable(StoreParts& parts, const Error& why, std::uint64_t offset, std::uint64_t size) {
  std::string line = fmt::format("{} at byte {}", why.message, offset);
  if (parts.unreadable_places.size() >= kPlacesLoggedMax || !parts.unreadable_places.insert(line).second) return;
  parts.env.log.error(
      "{} has a damaged place: {} ({} bytes); the disk may be failing: look at its health. Its blocks are repaired "
      "from the other copies",
      parts.options.name, line, size);
}

Task<Result<Buffer>> read_by_pages(StoreParts& parts, Extent extent) {
  MENDFS_CO_TRY(const std::uint64_t file_size, extent.file->size());
  const std::uint64_t end = std::max(extent.offset, std::min(file_size, extent.offset + extent.size));
  Buffer bytes = Buffer::allocate(static_cast<std::size_t>(end - extent.offset));
  std::optional<Error> why;
  std::uint64_t first_unreadable = 0;
  std::uint64_t unreadable_size = 0;
  for (std::uint64_t begin = extent.offset; begin < end;) {
    const std::uint64_t page_end = std::min(end, (begin / kPageSize + 1) * kPageSize);
    const auto size = static_cast<std::size_t>(page_end - begin);
    const auto target = bytes.writable().subspan(static_cast<std::size_t>(begin - extent.offset), size);
    const Result<Buffer> page = co_await extent.file->read(begin, size, Reading::Around);
    if (page && page->size() == size) {
      std::memcpy(target.data(), page->data(), size);
    } else {
      std::fill(target.begin(), target.end(), kUnreadable);
      if (!page && !why) {
        why = page.error();
        first_unreadable = begin / kPageSize * kPageSize;  // however much of it was asked for: logged once
      }
      unreadable_size += kPageSize;
    }
    begin = page_end;
  }
  if (unreadable_size > 0) ++parts.filled_reads;
  if (why) log_unreadable(parts, *why, first_unreadable, unreadable_size);
  co_return bytes;
}

}  // namespace

Task<Result<Buffer>> read_segment(StoreParts& parts, Extent extent) {
  const DiskTimer::Wait wait(parts.log.timer(), 1, extent.size);
  Result<Buffer> bytes = co_await extent.file->read(extent.offset, extent.size, extent.how);
  if (bytes || bytes.code() != ErrorCode::Io) co_return bytes;
  const Result<void> written = co_await parts.save_superblock();
  // These say nothing about the device: whoever reads asks again.
  if (written.code() == ErrorCode::NoSpace || written.code() == ErrorCode::Unavailable)
    co_return Error{ErrorCode::Unavailable, written.error().message};
  if (!written) co_return bytes;
  co_return co_await read_by_pages(parts, std::move(extent));
}

Task<Result<std::vector<Buffer>>> read_segments(StoreParts& parts, std::vector<Extent> extents) {
  const CoalescedReads reads(extents);
  std::vector<Extent> requests = reads.requests();
  std::uint64_t size = 0;
  for (const Extent& request : requests) size += request.size;
  const DiskTimer::Wait wait(parts.log.timer(), requests.size(), size);
  const Result<std::vector<Buffer>> read = co_await read_all(parts.env.loop, std::move(requests));
  if (read) co_return reads.split(*read);
  if (read.code() != ErrorCode::Io) co_return read.error();
  std::vector<Buffer> buffers;
  for (Extent& extent : extents) {
    MENDFS_CO_TRY(Buffer bytes, co_await read_segment(parts, std::move(extent)));
    buffers.push_back(std::move(bytes));
  }
  co_return buffers;
}

Task<Result<void>> make_writable(std::shared_ptr<File> file, std::uint64_t offset, std::size_t size) {
  for (std::uint64_t begin = offset / kPageSize * kPageSize; begin < offset + size; begin += kPageSize) {
    const Result<Buffer> page = co_await file->read(begin, kPageSize, Reading::Around);
    if (page || page.code() != ErrorCode::Io) continue;
    std::array<std::byte, kPageSize> fresh{};
    fresh.fill(kUnreadable);
    const std::array<ByteView, 1> pieces{ByteView(fresh)};
    MENDFS_CO_TRY_VOID(file->write(begin, pieces));
  }
  co_return Result<void>{};
}

Task<Result<void>> write_again(std::shared_ptr<File> file, std::uint64_t begin, std::uint64_t end) {
  for (std::uint64_t step = 256 * kPageSize; begin < end;) {
    const std::uint64_t size = std::min(end - begin, step - begin % kPageSize);
    const Result<Buffer> bytes = co_await file->read(begin, size, Reading::Around);
    const std::array<ByteView, 1> pieces{bytes ? bytes->view() : ByteView()};
    const Result<void> written = bytes ? file->write(begin, pieces) : bytes.error();
    // A page that cannot be read is not in memory. Only a filesystem that copies on write needs space for this, and
    // the store must start there too, so that files can be deleted.
    if (!written && written.code() != (bytes ? ErrorCode::NoSpace : ErrorCode::Io)) co_return written;
    if (written || step == kPageSize)
      begin += size;
    else
      step = kPageSize;
  }
  co_return Result<void>{};
}

}  // namespace mendfs::store
