// Where the bytes of an upload come from: the body of a request, or one part of a form in it.
#pragma once

#include <cstdint>

#include "base/buffer.h"
#include "base/error.h"
#include "env/task.h"

namespace mendfs::gateway {

class ByteSource {
 public:
  virtual ~ByteSource() = default;
  /// Fills all of `room`, unless the source ends before; the number of bytes. Errors: Interrupted, the sender is silent
  /// for too long; Unavailable, it has gone; Malformed.
  virtual Task<Result<std::size_t>> read(Buffer room) = 0;
  /// So many bytes at least are still to come.
  virtual std::uint64_t size_min() const { return 0; }
};

}  // namespace mendfs::gateway
