// Answers a request with bytes of a file. Loop thread only.
#pragma once

#include <vector>

#include "gateway/files/tree.h"
#include "gateway/http/exchange.h"

namespace mendfs::gateway {

/// If nothing can be read at all, the answer has not begun, and another one can be given. After that the client sees
/// that the body is too short.
Task<Result<void>> send_bytes(Exchange& exchange, unsigned status, std::vector<Field> fields, Tree& tree,
                              const OpenFile* file, ByteRange bytes);

}  // namespace mendfs::gateway
