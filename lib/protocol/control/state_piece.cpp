#include "protocol/control/state_piece.h"

#include <utility>

namespace mendfs::protocol {

Result<StatePiece> read_state_piece(KvView& view, std::string& next_key, std::size_t size) {
  StatePiece piece;
  std::size_t taken = 0;
  const std::string begin = std::exchange(next_key, {});
  MENDFS_TRY_VOID(view.scan(begin, {}, [&](std::string_view key, std::string_view value) {
    if (taken >= size) {
      next_key = key;
      return false;
    }
    taken += key.size() + value.size();
    piece.push_back({std::string(key), std::string(value)});
    return true;
  }));
  return piece;
}

Result<void> write_state_piece(Kv& kv, StatePiece piece) {
  KvBatch batch;
  for (StateEntry& entry : piece) batch.put(std::move(entry.key), std::move(entry.value));
  return kv.apply(batch);
}

}  // namespace mendfs::protocol
