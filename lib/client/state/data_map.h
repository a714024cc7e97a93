// Where a file has data, as the answers of several dataservers tell together. In doubt there is data: a hole that is
// none would be missing in a copy, data that is none costs time. Pure; one thread.
#pragma once

#include <cstdint>
#include <span>

#include "block/types.h"
#include "client/base/byte_set.h"
#include "protocol/block/map_data.h"

namespace mendfs::client {

struct DataMap {
  ByteSet data;             // whole units of kHoleUnit
  std::uint64_t until = 0;  // it tells nothing of what lies from here on; UINT64_MAX: of all
  bool is_sure = true;      // every range has a server that knows it
};

/// From the first byte of the block `first` on. A block is a hole if no answer has data there: a record that vanished
/// from one server must not become a hole.
DataMap join_maps(std::span<const protocol::MapReply> answers, const Layout& layout, BlockIndex first);

}  // namespace mendfs::client
