// Has the copies that reads did not give out checked by their servers, and mended where they are bad, missing or old.
// It is no part of a read, and reads go first: while they follow one another, what is to be checked is gathered, for a
// moment and within bounds, and then goes to each server in few messages. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/logger.h"
#include "client/read/audit_question.h"
#include "client/read/read_gather.h"
#include "client/state/open_file.h"
#include "client/state/servers.h"
#include "env/future.h"
#include "env/task.h"
#include "protocol/common/timing.h"

namespace mendfs::client {

struct AuditCounters {
  std::uint64_t audited = 0;  // other copies found right
  std::uint64_t mended = 0;
};

class Auditor {
 public:
  /// `sum_seed`: nobody else can know it. `asks`: else only copies that a read has seen to be bad or missing are
  /// checked.
  Auditor(Loop& loop, Servers& servers, Logger& log, std::uint64_t sum_seed, bool asks)
      : sum(sum_seed), loop_(loop), servers_(servers), log_(log), asks_(asks), ended_(loop) {}

  /// What reads sum up, to be compared here.
  const CopySum sum;

  /// Lives as long as a read is under way: checks wait for it.
  class Reading {
   public:
    explicit Reading(Auditor& auditor) : auditor_(auditor) { ++auditor_.reading_; }
    Reading(const Reading&) = delete;
    Reading& operator=(const Reading&) = delete;
    ~Reading() { --auditor_.reading_; }

   private:
    Auditor& auditor_;
  };

  /// Waits until there is room for one more: the sums of what was read are kept until they are compared.
  Task<void> until_room();
  /// Checks what was read, soon. `change_count`: FileWrites::change_count() before the servers were asked. Requires:
  /// gather.is_served().
  void check(const File& file, const ReadGather& gather, std::uint64_t change_count);
  /// Has the copies mended that were seen to be bad, or recorded as lost if nobody has a good one.
  void mend_bad(InodeNumber inode, const ReadGather& gather);
  /// For who can wait longer than reads: until checks of theirs would have room behind this one's.
  Task<void> until_little_waits();
  /// Has the servers' copies of the blocks of [begin, end) compared with each other, soon after `asked`. Nobody has
  /// read them.
  void compare_copies(const File& file, std::uint64_t begin, std::uint64_t end, Time asked);
  /// Everything is asked for now; ends when it is answered, or at `deadline`.
  Task<void> finish(Time deadline);

  const AuditCounters& counters() const { return counters_; }

 private:
  struct Item {
    Time read{};
    File file;
    protocol::FileRef ref;           // as it was read: of blocks that were moved since, nothing is asked any more
    std::uint64_t change_count = 0;  // before it was read
    AuditQuestion question;
    /// Nobody has verified the bytes: first one server says what it has, then others are asked for the same.
    enum class Of { Read, FirstCopy, OtherCopy } of = Of::Read;
  };
  /// What waits for one server.
  struct Lane {
    std::deque<Item> waiting;
    std::uint64_t blocks = 0;  // waiting or asked for
    Duration per_block = timing::kAuditPerBlock;
    bool is_running = false;
    bool is_silent = false;  // its last message was not answered
  };

  static std::uint64_t waiting_max(const Lane& lane);
  bool has_room() const;
  void add(Item item);
  void ask_others(const Item& item, std::span<const protocol::AuditRun> answer);
  bool reads_go_first(const Lane& lane) const;
  static std::vector<Item> take_message(Lane& lane);
  Task<void> run(Slot slot);
  Task<Result<void>> ask(Slot slot, std::vector<Item> items);
  std::uint64_t drop_waiting(Slot slot, const Error& why);
  void take(const Item& item, std::span<const protocol::AuditRun> answer);
  Task<void> mend(InodeNumber inode, protocol::FileRef file, SlotBlocks request, std::string why);

  Loop& loop_;
  Servers& servers_;
  Logger& log_;
  bool asks_;
  AuditCounters counters_;
  std::map<Slot, Lane> lanes_;
  std::set<Slot> long_lanes_;  // only these can keep a read waiting
  std::uint32_t reading_ = 0;
  Time last_read_{};
  bool is_finishing_ = false;
  std::uint64_t blocks_ = 0;  // of all lanes
  Signal ended_;
  Scope scope_;
};

}  // namespace mendfs::client
