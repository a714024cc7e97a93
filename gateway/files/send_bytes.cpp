#include "gateway/files/send_bytes.h"

#include <algorithm>

namespace mendfs::gateway {

Task<Result<void>> send_bytes(Exchange& exchange, unsigned status, std::vector<Field> fields, Tree& tree,
                              const OpenFile* file, ByteRange bytes) {
  std::uint64_t sent = 0;
  while (sent < bytes.size && exchange.wants_body()) {
    const auto size = static_cast<std::uint32_t>(std::min<std::uint64_t>(KeptPieces::kPieceSize, bytes.size - sent));
    MENDFS_CO_TRY(const Buffer piece, co_await tree.read(file, bytes.offset + sent, size));
    if (piece.empty()) co_return Error{ErrorCode::Stale, "the file was truncated meanwhile"};
    if (!exchange.has_begun()) exchange.begin(status, fields, bytes.size);
    MENDFS_CO_TRY_VOID(co_await exchange.write(piece));
    sent += piece.size();
  }
  if (!exchange.has_begun()) exchange.begin(status, fields, bytes.size);
  co_return Result<void>{};
}

}  // namespace mendfs::gateway
