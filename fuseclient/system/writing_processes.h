// Which processes have written to the files that are open for writing.
//
// close(2) waits until what was written is on all copies. A program that starts another one has written nothing through
// the descriptors that the new process inherits and closes, so that close need not wait for a server that is away.
// Loop thread only.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <unordered_map>
#include <vector>

#include "block/types.h"

namespace mendfs::fuse {

class WritingProcesses {
 public:
  /// `process_of` as in process.h.
  explicit WritingProcesses(std::function<std::optional<pid_t>(pid_t)> process_of)
      : process_of_(std::move(process_of)) {}

  /// For each handle that can write. All others are ignored by the calls below.
  void opened(InodeNumber inode) { ++files_[inode].handle_count; }
  void released(InodeNumber inode);

  /// Thread 0: unknown, as for pages of a mapped file that the kernel writes back.
  void wrote(InodeNumber inode, pid_t thread);
  /// Whether the thread's process may have written to the file. Yes when that cannot be told.
  bool may_have_written(InodeNumber inode, pid_t thread) const;

 private:
  struct File {
    int handle_count = 0;
    std::vector<pid_t> threads;  // that wrote
    bool has_unknown = false;
  };
  std::function<std::optional<pid_t>(pid_t)> process_of_;
  std::unordered_map<InodeNumber, File> files_;
};

}  // namespace mendfs::fuse
