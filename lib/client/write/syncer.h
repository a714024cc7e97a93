// fsync of files' data: asks every server that holds bytes written since the last one to make them durable. One that
// lost its un-synced bytes meanwhile (its machine restarted) is waited for until it has caught up. The owner of
// Unsynced. Loop thread only.
//
// A holder that has left its range's list since the write is not waited for, however it went:
//
//   it is dead, or hangs    the others have the bytes: all holders of the list acknowledged the write
//   it was drained          so have they, or a new holder that has fetched them, and counts only once they are durable
//   it has come back since  it begins with what was durable when it left, and fetches the rest in the same way
//
// If no holder that stayed has kept the bytes itself, the servers know whether they are lost:
// docs/internals/protocol.md, "Durability of data". Once the file has moved and its old ring has ended they know no
// more, and the bytes count as lost.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "client/base/wait_log.h"
#include "client/state/open_file.h"
#include "client/state/servers.h"
#include "env/loop.h"
#include "env/task.h"

namespace mendfs::client {

class Syncer {
 public:
  /// `timeout`: as in Options.
  Syncer(Loop& loop, WaitLog& waits, Servers& servers, Duration timeout)
      : loop_(loop), waits_(waits), servers_(servers), timeout_(timeout) {}

  /// Bytes of a range were committed; `holders` say where they are in their logs. With `are_durable` they are durable
  /// there already.
  void record_committed(const File& file, const WrittenTerm& written,
                        const std::vector<protocol::HolderPosition>& holders, bool are_durable);
  /// What was delivered before the call survives a power cut afterwards. Io when some of it is lost; that is said once.
  Task<Result<void>> sync(File file);
  /// The same for one copy of each block, of a server that can be reached if there is one. A loss is left for sync() to
  /// tell, too.
  Task<Result<void>> sync_one_copy(File file);
  /// For the writes of other mounts, whose log positions this mount does not know: the reachable replicas of these
  /// ranges sync all that they have. For the ranges in `fresh` it waits until they have, and until each has such a
  /// replica. The replicas of the other ranges are asked once. Io if no replica of a range has synced and one has a
  /// disk error. The wait also ends, without an error, once `is_superseded` returns true.
  Task<Result<void>> sync_ranges(InodeNumber inode, std::vector<Range> ranges, std::set<Range> fresh,
                                 std::function<bool()> is_superseded = nullptr);
  /// Call it when the writes of other mounts are durable, up to this OpenFile::changes_heard().
  static void record_changes_synced(const File& file, std::uint64_t heard) {
    file->changes_synced_ = std::max(file->changes_synced_.value_or(0), heard);
  }
  /// Begins the same as sync() for all these files, as far as the servers can be reached now, and nothing more for
  /// those of the last call. A loss is left for sync() to tell.
  void sync_in_background(const std::vector<File>& files);
  /// The same when a server is back. What these files have not synced counts as maybe lost, until it is.
  void sync_after_return(const std::vector<File>& files);
  /// Whether a server is away, or has been, while some of the file is not known to be synced.
  bool may_be_lost(const OpenFile& file) const;

 private:
  /// Bytes to be made durable.
  struct Need {
    File file;
    UnsyncedPart part;
    std::uint64_t losses_before = 0;
    std::set<Slot> kept = {};  // they are durable there, and were never lost
  };
  using Needs = std::vector<Need>;
  using Positions = std::map<Slot, std::uint64_t>;
  /// For how long to try, and who is told meanwhile.
  enum class Patience { Fsync, Rename, Background };

  WaitLog* wait_log(Patience patience) { return patience == Patience::Background ? nullptr : &waits_; }
  static void add_needs(const File& file, Needs* needs);
  /// Where the bytes are in the logs of those that still hold them.
  Positions positions_of(const Need& need) const;
  bool is_awaited(Slot slot, const Needs& needs) const;
  static void record_kept(const protocol::SyncReply& reply, Needs* needs);

  Task<Result<void>> sync_logs(Positions positions, Needs* needs, Patience patience);
  Task<Result<void>> sync_log(Slot slot, std::uint64_t position, Needs* needs, Patience patience);
  Task<Result<void>> settle(Needs needs, Patience patience);
  Task<void> settle_quietly(Needs needs);
  Task<Result<void>> sync_whole_log(Slot slot, Time deadline, std::set<Slot>* synced);
  bool is_range_synced(Range range, const std::set<Slot>& synced) const;
  struct Question {
    Slot slot = 0;
    bool is_needed = false;  // its answer is waited for
    bool has_kept = false;   // it is asked whether it still has the bytes; otherwise, whether they are lost
  };
  static std::optional<Question> next_question(const HolderList& list, const Need& need, const std::set<Slot>& asked,
                                               bool are_there);
  Task<Result<bool>> are_restored(const Needs* needs, Patience patience);

  Loop& loop_;
  WaitLog& waits_;
  Servers& servers_;
  const Duration timeout_;
  Scope background_;  // last: its coroutine uses all of the above
};

}  // namespace mendfs::client
