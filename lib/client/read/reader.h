// Reads verified bytes: from whichever copies give them soonest, then has the other copies checked on their servers,
// and whatever is bad, missing or old mended. Loop thread only.
#pragma once

#include <memory>
#include <vector>

#include "base/logger.h"
#include "client/base/wait_log.h"
#include "client/read/auditor.h"
#include "client/read/read_gather.h"
#include "client/state/inodes.h"
#include "client/state/open_file.h"
#include "client/state/servers.h"
#include "env/future.h"
#include "env/loop.h"
#include "env/task.h"
#include "env/threads.h"

namespace mendfs::client {

struct ReadCounters {
  std::uint64_t verified = 0;  // blocks given out
  std::uint64_t hedged = 0;    // requests that another server had to answer
};

class Reader {
 public:
  /// `timeout`, `verifiers`: as in Options.
  Reader(Loop& loop, Logger& log, WaitLog& waits, Inodes& inodes, Servers& servers, Auditor& auditor, Duration timeout,
         Threads* verifiers)
      : loop_(loop),
        log_(log),
        waits_(waits),
        inodes_(inodes),
        servers_(servers),
        auditor_(auditor),
        timeout_(timeout),
        verifiers_(verifiers) {}

  /// Bytes [offset, offset + size) as the servers and this mount's queue have them; zeros where nothing was written.
  /// Io when a block in it is lost. Requires: size > 0.
  Task<Result<Buffer>> read(File file, std::uint64_t offset, std::uint32_t size);

  /// The same for whoever can do without: Unavailable when it cannot be had now, without waiting for a server that is
  /// away or slow.
  Task<Result<Buffer>> read_at_once(File file, std::uint64_t offset, std::uint32_t size);

  const ReadCounters& counters() const { return counters_; }

 private:
  using Gather = std::shared_ptr<ReadGather>;
  using Answer = protocol::Answer<protocol::ReadRequest>;
  enum class Patience { AtOnce, UntilItCanBeHad };
  Task<Result<Buffer>> read(File file, std::uint64_t offset, std::uint32_t size, Patience patience);
  Gather begin(const OpenFile& file, std::uint64_t offset, std::uint32_t size) const;
  Task<Result<Gather>> gather_at_once(File file, std::uint64_t offset, std::uint32_t size);
  Task<Result<Gather>> gather(File file, std::uint64_t offset, std::uint32_t size);
  Task<Result<void>> run_rounds(InodeNumber inode, Gather gather, bool only_quick);
  Task<Result<void>> ask(Gather gather, SlotBlocks request);
  Task<void> verify_here(Gather gather, std::vector<ReadGather::Part> parts);
  Task<void> verify_aside(Gather gather, Answer answer, std::vector<ReadGather::Part> parts);

  Loop& loop_;
  Logger& log_;
  WaitLog& waits_;
  Inodes& inodes_;
  Servers& servers_;
  Auditor& auditor_;
  const Duration timeout_;
  Threads* const verifiers_;
  ReadCounters counters_;
};

}  // namespace mendfs::client
