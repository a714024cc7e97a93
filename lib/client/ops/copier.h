// copy_file_range(2): copies bytes from one file to another without the kernel, which would take them through its own
// memory in small pieces. Holes stay holes, and a whole large file is cloned. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "client/base/types.h"
#include "client/ops/cloner.h"
#include "client/ops/file_io.h"
#include "client/ops/handles.h"
#include "client/read/holes.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class Copier {
 public:
  Copier(Loop& loop, Handles& handles, Holes& holes, FileIo& io, Cloner& cloner)
      : loop_(loop), handles_(handles), holes_(holes), io_(io), cloner_(cloner) {}

  // As in Filesystem.
  Task<Result<std::uint64_t>> copy(FilePlace from, FilePlace to, std::uint64_t size);

 private:
  Task<Result<std::uint64_t>> copy_next(FilePlace from, FilePlace to, std::uint64_t size);

  Loop& loop_;
  Handles& handles_;
  Holes& holes_;
  FileIo& io_;
  Cloner& cloner_;
};

}  // namespace mendfs::client
