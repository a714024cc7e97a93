// A lock guards what is in the file. So before one is released, or shared, all that this mount has written to the file
// is on all copies and reported. Loop thread only.
#pragma once

#include <cstdint>

#include "client/state/inodes.h"
#include "client/write/reporter.h"
#include "client/write/writer.h"
#include "env/task.h"

namespace mendfs::client {

class LockFlusher {
 public:
  LockFlusher(Inodes& inodes, Writer& writer, Reporter& reporter)
      : inodes_(inodes), writer_(writer), reporter_(reporter) {}

  /// Brings what was written to the file to all copies, and reports its size. If bytes are given up instead, the next
  /// fsync or close says so. Returns how often this mount had changed the file before. With `is_delegated`, nobody else
  /// gets a lock before report(), so the times wait for that, and so does a size that is delegated too.
  Task<std::uint64_t> flush(InodeNumber inode, bool is_delegated);
  struct Written {
    std::uint64_t changes = 0;  // as flush() returns it
    bool are_delivered = true;  // to all copies
  };
  /// Reports what there is to report, and waits for no bytes.
  Task<Written> report(InodeNumber inode);
  /// An exclusive lock was lost with the session: what is queued of the file must not be sent any more.
  void discard(InodeNumber inode);
  /// A lock was lost with the session: no report may tell of a fallocate that is still under way.
  void undo_extension(InodeNumber inode);

 private:
  Inodes& inodes_;
  Writer& writer_;
  Reporter& reporter_;
};

}  // namespace mendfs::client
