// What a program reads from the kernel's pages, nobody verifies on the way. So when an open leaves a file's pages
// there, the servers are asked to compare their copies of it, and mend them: in the background, after what reads ask
// for, and for each file a few times a second at most. Loop thread only.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "client/read/auditor.h"
#include "client/state/mount.h"
#include "env/task.h"

namespace mendfs::client {

class KeptChecks {
 public:
  /// Of an open. What is beyond is left to the scrub.
  static constexpr std::uint64_t kBytesMax = 64u << 20;

  KeptChecks(Mount& mount, Auditor& auditor) : mount_(mount), auditor_(auditor) {}

  /// The file, which is open, was found in the kernel's pages.
  void check(InodeNumber inode);

 private:
  Task<void> run();
  Task<void> check_fetched(File file, Time opened);

  Mount& mount_;
  Auditor& auditor_;
  std::unordered_map<InodeNumber, Time> waiting_;  // since when
  bool is_running_ = false;
  Scope scope_;
};

}  // namespace mendfs::client
