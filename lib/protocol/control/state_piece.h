// The metadata in pieces, as it travels to another metaserver or into an export: its keys and values in their order.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "env/kv.h"

namespace mendfs::protocol {

struct StateEntry {
  std::string key;
  std::string value;
  template <class V>
  void fields(V& v) {
    v("key", key);
    v("value", value);
  }
};
using StatePiece = std::vector<StateEntry>;

Result<void> write_state_piece(Kv& kv, StatePiece piece);

}  // namespace mendfs::protocol
