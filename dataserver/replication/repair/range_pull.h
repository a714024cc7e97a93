// RangePull: brings over from one other holder whatever it has of a range above some version and this server lacks: the
// one mechanism behind a primary's handshake, the catch-up after a reboot and the rebuild of an emptied disk.
//
// A listing of the source's segments, page by page, and fetches of what is newer there than here. Each run that arrives
// is verified and stored by the one rule that also orders forwards: the newest (cut, version) wins. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "base/error.h"
#include "dataserver/replication/base/node.h"
#include "env/task.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"

namespace mendfs::replication {

class RangePull {
 public:
  /// What becomes of a block that the source knows and cannot verify, unless this server has it or newer. What another
  /// complete holder has of it comes first, even if that is older or nothing: then the write was never acknowledged.
  enum class Unverifiable {
    MarkLost,   // it becomes lost here
    KeepOlder,  // the same, but an older block here stays, and a server that is complete marks nothing
  };

  RangePull(Node& node, Range range, Slot source, Version above, Unverifiable unverifiable)
      : node_(node), range_(range), source_(source), above_(above), unverifiable_(unverifiable) {}

  /// To be told to the source with each question: see protocol::ListRequest.
  void withdraw_promises(Version up_to) { withdrawn_ = up_to; }

  /// Also of files of which nothing else is pulled. A cut hides runs from the listing, so a server that lacks both
  /// would say that they were never written. Call it before the first step.
  void want_all_cuts() { all_cuts_ = only_cuts_ = true; }

  /// This server has all cuts that one store had recorded before a position of its log.
  struct CutsHeard {
    Generation generation;
    std::uint64_t position = 0;
  };
  /// The next step lists cuts, which are the same for all ranges.
  bool is_at_cuts() const { return only_cuts_; }
  /// Requires: all cuts were wanted, and the pull is past them.
  CutsHeard cuts_heard() const { return {generation_, cuts_from_}; }
  /// Another pull has fetched them.
  void skip_cuts(const CutsHeard& heard);

  /// `hear` is called with each run that the source has.
  void on_listed(std::function<void(const RunSummary&)> hear) { on_listed_ = std::move(hear); }

  /// `hear` is called with each run that was fetched, once it is stored.
  void on_pulled(std::function<void(const Run&)> hear) { on_pulled_ = std::move(hear); }

  /// One page. True when the end has been reached. After Unavailable or OutcomeUnknown it may be called again and
  /// goes on where it was, or from the start when the source has become another store.
  Task<Result<bool>> step();

  /// The source was complete in each of its answers, and the same store throughout.
  bool source_was_complete() const { return source_was_complete_ && pages_ > 0; }
  /// Of some block it has no good copy, and neither has this server: another holder may have.
  bool source_is_damaged() const { return !without_copy_.empty(); }
  /// The first runs that have such blocks.
  const std::vector<protocol::FetchPart>& without_copy() const { return without_copy_; }
  /// Up to here everything was committed when the first page came: at the end it is stored here, too.
  Version watermark() const { return watermark_; }
  /// The source's last word on what it may lack itself: see protocol::SyncReply.
  std::uint64_t lost_below() const { return lost_below_; }
  /// The source's last word: it is complete now.
  bool source_is_complete() const { return source_is_complete_; }
  /// The source's last word: it is itself being rebuilt.
  bool source_is_rebuilding() const { return source_is_rebuilding_; }
  /// In one of its answers, the source may have left out its last writes.
  bool source_has_hidden() const { return source_has_hidden_; }
  std::uint64_t blocks_listed() const { return blocks_listed_; }
  std::uint64_t blocks_pulled() const { return blocks_pulled_; }
  std::uint64_t blocks_total() const { return blocks_total_; }

 private:
  /// Some of a page, to be fetched in one message.
  struct Batch {
    std::vector<RunHeader> headers;
    std::uint64_t size = 0;
    std::uint64_t block_count = 0;

    bool has_room_for(const RunHeader& header) const;
    void add(RunHeader header);
  };

  Task<Result<void>> pull_page();
  Result<void> record_answer(const protocol::ListReply& reply);
  Result<void> record_cuts(const std::vector<protocol::CutRecord>& cuts) const;
  Result<std::vector<Batch>> lacking(const std::vector<RunSummary>& listed);
  Result<bool> is_lacking(const RunHeader& header) const;
  Task<Result<void>> pull_batch(Batch batch);
  Task<Result<protocol::FetchReply>> fetch(Slot holder, std::vector<protocol::FetchPart> parts, std::vector<Run>* runs);
  Result<void> note_damaged(const Batch& batch, const protocol::FetchMiss& miss);
  Task<Result<void>> settle_damaged();
  Task<Result<void>> take_from(Slot holder, InodeNumber inode, BlockRun asked, std::set<BlockIndex>* open);
  Result<void> mark_lost(const RunHeader& damaged, const std::set<BlockIndex>& blocks);
  void note_without_copy(InodeNumber inode, const BlockRun& blocks);
  Result<void> store_runs(const std::vector<Run>& runs) const;

  Node& node_;
  Range range_;
  Slot source_;
  Version above_;
  Unverifiable unverifiable_;

  Version withdrawn_;
  bool all_cuts_ = false;
  bool only_cuts_ = false;  // the listing is at these, and the runs follow
  std::uint64_t cuts_from_ = protocol::ListRequest::kNoMoreCuts;
  std::function<void(const RunSummary&)> on_listed_ = [](const RunSummary&) {};
  std::function<void(const Run&)> on_pulled_ = [](const Run&) {};
  std::uint64_t cursor_ = 0;
  Generation generation_;
  std::uint64_t pages_ = 0;
  Version watermark_;
  std::uint64_t lost_below_ = 0;
  bool source_was_complete_ = true;
  bool source_is_complete_ = false;
  bool source_is_rebuilding_ = false;
  bool source_has_hidden_ = false;
  bool is_all_listed_ = false;
  std::vector<protocol::FetchPart> without_copy_;
  std::vector<RunHeader> damaged_;  // at the source; the other holders have yet to be asked
  bool awaits_a_holder_ = false;    // it did not answer about these
  std::uint64_t blocks_listed_ = 0;
  std::uint64_t blocks_pulled_ = 0;
  std::uint64_t blocks_total_ = 0;
};

}  // namespace mendfs::replication
