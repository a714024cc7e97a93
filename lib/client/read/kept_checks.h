// What a program reads from the kernel's pages, nobody verifies on the way. So when an open leaves a file's pages
// there, the servers are asked to compare their copies of it, and mend them: in the background, after what reads ask
// for, and for each file a few times a second at most. Loop thread only.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "client/base/types.h"
#include "client/cache/kept_pages.h"
#include "client/read/auditor.h"
#include "client/state/inodes.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class KeptChecks {
 public:
  /// Of an open. What is beyond is left to the scrub.
  static constexpr std::uint64_t kBytesMax = 64u << 20;

  KeptChecks(Loop& loop, const Options& options, const KeptPages& kept_pages, Inodes& inodes, Auditor& auditor)
      : loop_(loop), options_(options), kept_pages_(kept_pages), inodes_(inodes), auditor_(auditor) {}

  /// The file, which is open, was found in the kernel's pages.
  void check(InodeNumber inode);

 private:
  Task<void> run();
  Task<void> check_fetched(File file, Time opened);

  Loop& loop_;
  const Options& options_;
  const KeptPages& kept_pages_;
  Inodes& inodes_;
  Auditor& auditor_;
  std::unordered_map<InodeNumber, Time> waiting_;  // since when
  bool is_running_ = false;
  Scope scope_;
};

}  // namespace mendfs::client
