#include "client/ops/copier.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "env/future.h"

namespace mendfs::client {
namespace {

/// Whoever copies more asks again. Meanwhile the kernel lets nobody write to the file.
constexpr std::uint64_t kCallSizeMax = 64u << 20;
constexpr std::uint64_t kPieceSizeMax = 1u << 20;

}  // namespace

Task<Result<std::uint64_t>> Copier::copy(FilePlace from, FilePlace to, std::uint64_t size) {
  const std::optional<std::uint64_t> cloned = co_await cloner_.clone_piece(from, to, size);
  if (cloned) co_return *cloned;
  size = std::min(size, kCallSizeMax);
  std::uint64_t done = 0;
  while (done < size) {
    const FilePlace next_from{from.handle, from.offset + done};
    const FilePlace next_to{to.handle, to.offset + done};
    const Result<std::uint64_t> copied = co_await copy_next(next_from, next_to, size - done);
    // What is copied is copied: who asks for the rest hears of the error.
    if (!copied && done == 0) co_return copied.error();
    if (!copied || *copied == 0) break;
    done += *copied;
  }
  co_return done;
}

/// A hole, or a piece of data. 0: the file ends here.
Task<Result<std::uint64_t>> Copier::copy_next(FilePlace from, FilePlace to, std::uint64_t size) {
  MENDFS_CO_TRY(const std::shared_ptr<Handle> source, handles_.find(from.handle));
  MENDFS_CO_TRY(const std::optional<std::uint64_t> data, co_await holes_.seek(source, from.offset, SeekTo::Data));
  const std::uint64_t end = std::min(from.offset + size, source->file->size());
  if (from.offset >= end) co_return std::uint64_t{0};
  const std::uint64_t hole_end = std::min(data.value_or(end), end);
  if (hole_end > from.offset) {
    const std::uint64_t hole_size = hole_end - from.offset;
    MENDFS_CO_TRY_VOID(co_await io_.allocate(to.handle, AllocateMode::ZeroRange, to.offset, hole_size));
    co_return hole_size;
  }
  MENDFS_CO_TRY(const std::optional<std::uint64_t> hole, co_await holes_.seek(source, from.offset, SeekTo::Hole));
  const std::uint64_t data_end = std::min({hole.value_or(end), end, from.offset + kPieceSizeMax});
  const auto piece_size = static_cast<std::uint32_t>(data_end - from.offset);
  MENDFS_CO_TRY(Buffer bytes, co_await io_.read(from.handle, from.offset, piece_size));
  if (bytes.empty()) co_return std::uint64_t{0};
  co_await turn_for_long(loop_);
  PreparedWrite prepared = prepare_write(to.offset, std::move(bytes), block_size_of(to.handle));
  MENDFS_CO_TRY(const std::uint32_t written, co_await io_.write(to.handle, std::move(prepared), WriteFlags()));
  co_return written;
}

}  // namespace mendfs::client
