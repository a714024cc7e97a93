// The layout of a file in the calls that people make: the members ring, start, slot_count, block_size and copy_count of
// what ns.locate answers, and of what block.* takes. stripe_blocks may be left out if it is 1. Pure; any thread.
#pragma once

#include "base/error.h"
#include "block/types.h"
#include "rpc/value.h"

namespace mendfs::protocol {

/// InvalidArgument: one of them is missing, or no file can be laid out so.
Result<Layout> read_layout(const rpc::Struct& members);

}  // namespace mendfs::protocol
