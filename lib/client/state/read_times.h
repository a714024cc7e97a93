// Times of reads (atime), of files, directories and symlinks. As with relatime, a read counts only if the atime would
// else not tell that there was one since the last change, or is a day old. The metaserver is told of many at once, a
// moment later. Loop thread only.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "client/session/meta_client.h"
#include "client/state/inodes.h"
#include "env/loop.h"
#include "env/mutex.h"
#include "env/task.h"
#include "protocol/meta/meta.h"

namespace mendfs::client {

class ReadTimes {
 public:
  /// `are_kept`: else nothing happens here (noatime, or mounted read-only).
  ReadTimes(Loop& loop, MetaClient& meta, Inodes& inodes, bool are_kept)
      : loop_(loop), meta_(meta), inodes_(inodes), are_kept_(are_kept), telling_(loop) {}

  /// The inode, which looks like this, is read.
  void record(protocol::Attributes seen);
  /// The same for one of which the attributes are to be found out.
  void record(InodeNumber inode);
  /// The metaserver knows all there is.
  Task<void> tell();
  bool has_untold() const { return !inodes_.untold_reads.empty() || telling_.is_locked(); }
  /// Before utimes sets the atime: nothing that is told later undoes that.
  Task<void> forget(InodeNumber inode);

 private:
  Task<void> look_up_and_record(InodeNumber inode);
  Task<void> tell_later();

  Loop& loop_;
  MetaClient& meta_;
  Inodes& inodes_;
  const bool are_kept_;
  Mutex telling_;
  Scope scope_;
};

}  // namespace mendfs::client
