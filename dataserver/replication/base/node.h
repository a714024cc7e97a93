// Node: what every part of a dataserver's replication works with: its slot, the connections to the other slots, who
// holds what, and what this server is complete for. One a process; loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/error.h"
#include "block/holders.h"
#include "dataserver/replication/base/metadata_guard.h"
#include "dataserver/store/block_store.h"
#include "env/env.h"
#include "env/future.h"
#include "protocol/block/channel.h"

namespace mendfs::replication {

/// Of this server, for one range: what its "absent" is worth.
enum class Completeness {
  Complete,    // whatever was ever acknowledged is here
  Behind,      // up to its watermark: the machine rebooted, what was not synced may be lost here
  Incomplete,  // being rebuilt: it does not know
  NoSource,    // being rebuilt, and every other holder has answered that it is not complete either: data is lost
};

class Node {
 public:
  Node(Env& environment, store::BlockStore& block_store, std::function<void(Error)> stop);

  Env& env;
  store::BlockStore& store;
  /// Notified when completeness changes, or anything else that decides whether writes can be taken.
  Signal changed;
  std::uint64_t blocks_mended = 0;         // since the start
  std::uint64_t restore_epoch = 0;         // as the metaserver has told it last
  Time restore_known_until = Time::min();  // as long as it grants writes

  MetadataGuard& metadata_guard() { return metadata_guard_; }

  /// From now on the other slots that the superblock names can be called. Once.
  void join_ring();
  bool joined() const { return joined_; }
  /// The superblock may name other addresses than before, and more of them.
  void follow_addresses();
  /// From now on the lists that the superblock has are heeded: all at the same moment, and no sooner than they survive
  /// a power cut.
  void follow_lists() {
    lists_ = store.superblock().lists;
    ranges_ = lists_.ranges_of(slot());
    std::erase_if(no_source_, [this](const auto& known) { return !holds(known.first); });
  }

  Slot slot() const { return store.superblock().slot; }
  /// Of which this server has a copy, or is being given one.
  std::vector<Range> ranges() const { return ranges_; }
  /// Who holds the range, as was heard last. Nullptr: nobody has told of it.
  const HolderList* list(Range range) const { return lists_.find(range); }
  /// To be sent with each question about the range: whoever does not know this list may have been taken off it.
  std::uint64_t list_number(Range range) const;
  bool holds(Range range) const;
  bool is_primary(Range range) const;
  /// The holders of `range` but this server.
  std::vector<Slot> other_holders(Range range) const;
  /// For the headers of runs: which copy of the range's blocks a holder has.
  std::uint32_t copy_of(Range range, Slot holder) const;
  std::uint32_t column_count(Range range) const { return lists_.column_count(range); }
  /// Forwards and handshakes of the range's primary in lower terms come too late.
  std::uint64_t refused_below(Range range) const;
  /// This server was no holder of the range for a while, and has not caught up yet.
  bool has_returned(Range range) const;
  /// It has this from before it left, above its watermark. Maybe it was never acknowledged: nobody else is to see it
  /// (protocol::WriteAnewRequest).
  bool is_in_doubt(Range range, Version version) const;

  /// It connects on demand, and costs nothing while it is idle. Requires: joined, and `peer` is another slot.
  protocol::Channel& channel(Slot peer);

  Completeness completeness(Range range) const;
  bool is_complete(Range range) const { return completeness(range) == Completeness::Complete; }
  /// See protocol::SyncReply. Requires: complete, or without a source.
  std::uint64_t lost_below(Range range) const;
  /// Remembered in memory only: it is found out anew at each start.
  void set_no_source(Range range, bool no_source);
  /// It becomes complete only through a complete holder, or if the range is declared lost.
  bool needs_a_source(Range range) const;
  /// Also true of a holder that has returned, which stays Behind until the loss is declared.
  bool has_no_source(Range range) const;
  /// Another holder is complete, and this disk has no room for what it lacks. Remembered in memory only.
  bool waits_for_space(Range range) const { return waiting_for_space_.contains(range); }
  void set_waits_for_space(Range range, bool waits);
  /// Changes what the superblock says of a range and saves it.
  Task<Result<void>> set_completeness(Range range, Completeness completeness);
  /// Whether a block that nobody knows is lost: its range was declared lost when inodes went up to this one.
  bool is_declared_lost(Range range, InodeNumber inode) const;

  /// Unavailable: the sender knows newer lists of holders, so this server may have been taken off one.
  Result<void> check_lists(std::uint64_t lists) const;
  /// Unavailable: the sender does not know the range's present list. A client may have left out a holder in a direct
  /// write; or its message comes late, and the write was answered by the primary of another list.
  Result<void> check_knows_list(std::uint64_t lists, Range range) const;
  /// There is a ring of this shape.
  Result<void> check_ring(const Layout& layout) const;
  /// Both, and the layout is possible.
  Result<void> check_file(const protocol::FileRef& file) const;
  /// The blocks are all of one range and lie within a file. Unavailable: this server holds no copy of them (any more).
  Result<Range> check_blocks(const protocol::FileRef& file, const BlockRun& blocks) const;
  /// Records cuts that the request knows and this server does not. Stale when it is the other way round, or the file's
  /// bytes have another number now; StaleHandle when the file is deleted. At once, so nothing changes between it and
  /// what follows.
  /// The same holds for each layer below it, and one that is deleted is Stale. So are new cuts from before a restore.
  /// Unavailable: it records none of a client now, as it may have missed a restore.
  Result<void> admit_cuts(const protocol::FileRef& file);
  /// The same before a write. It also records where the file is (protocol::CutRecord::newest). Any layers from before
  /// a restore are Stale.
  Result<void> admit_write(const protocol::FileRef& file);
  /// Takes FileRef::epoch. Stale: a restore came after it. Unavailable: this server may have missed one.
  Result<void> check_after_restore(std::uint64_t epoch) const;
  /// Little but the store's reserve is left.
  bool is_full() { return store.is_nearly_full(); }
  /// Makes what lies in the log before `position` durable, at most all there is, and says up to where it is now.
  Task<Result<protocol::HolderPosition>> sync(store::Position position);
  /// This server's position in its log, for fsync.
  protocol::HolderPosition position_here(store::Position position);

  /// The store has failed: tells main, once. Passes ordinary refusals by.
  void stop_if_store_failed(const Error& error);
  /// Returns the result of a call to the store, after passing its error to stop_if_store_failed().
  template <class T>
  Result<T> checked(Result<T> result) {
    if (!result.ok()) stop_if_store_failed(result.error());
    return result;
  }
  /// What a caller is told of an error. The failure of this server's disk is not the caller's: there are other copies,
  /// so the server is Unavailable, as any that is away.
  Error answer_for(const Error& error);

 private:
  void follow_address(Slot peer, protocol::Channel& channel);
  protocol::HelloRequest make_hello(Slot peer) const;
  Result<void> record(std::span<const protocol::CutRecord> news);

  std::function<void(Error)> stop_;
  HolderTable lists_;
  std::vector<Range> ranges_;
  bool joined_ = false;
  bool stopped_ = false;
  std::map<Range, bool> no_source_;
  std::set<Range> waiting_for_space_;
  std::map<Slot, std::unique_ptr<protocol::Channel>> channels_;
  MetadataGuard metadata_guard_;  // last: its coroutine uses the above
};

}  // namespace mendfs::replication
