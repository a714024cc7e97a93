#include "protocol/control/state_piece.h"

#include <utility>

namespace mendfs::protocol {

Result<void> write_state_piece(Kv& kv, StatePiece piece) {
  KvBatch batch;
  for (StateEntry& entry : piece) batch.put(std::move(entry.key), std::move(entry.value));
  return kv.apply(batch);
}

}  // namespace mendfs::protocol
