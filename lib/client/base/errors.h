// Errors that several parts of a mount give.
#pragma once

#include "base/error.h"
#include "client/base/types.h"

namespace mendfs::client {

inline Result<void> check_writable(const Options& options) {
  if (options.read_only) return Error{ErrorCode::ReadOnly, "mounted read-only"};
  return {};
}

inline Error lost_lock() { return {ErrorCode::Io, "the lock on the file was lost: open it again"}; }

inline Error lost_with_a_worker() {
  return {ErrorCode::Io, "written bytes were lost when the worker of the mount died: open the file again"};
}

}  // namespace mendfs::client
