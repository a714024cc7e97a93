#include "gateway/files/file_source.h"

#include <algorithm>
#include <cstring>

namespace mendfs::gateway {

Task<Result<std::size_t>> FileSource::read(Buffer room) {
  std::size_t filled = 0;
  while (filled < room.size() && left_ > 0) {
    const auto size = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(std::min<std::uint64_t>(room.size() - filled, left_), KeptPieces::kPieceSize));
    // This bypasses the cache of Tree::read(): what is copied once would drive out what is read again.
    MENDFS_CO_TRY(const Buffer piece, co_await tree_.in_time(tree_.filesystem().read(file_.handle(), offset_, size)));
    if (piece.size() < size) co_return Error{ErrorCode::Busy, "the file was truncated while it was copied"};
    std::memcpy(room.writable().data() + filled, piece.data(), size);
    filled += size;
    offset_ += size;
    left_ -= size;
  }
  co_return filled;
}

}  // namespace mendfs::gateway
