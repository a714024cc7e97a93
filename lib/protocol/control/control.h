// What the metaserver asks dataservers, over XML-RPC: one base64 parameter, the packed request; one base64 value back,
// a packed ControlReply. All idempotent.
//
// The metaserver calls every address of its ring each second. That call is the dataserver's licence to take writes,
// brings it fences and terms, and returns its state, so a server that restarts or comes back empty is found within a
// second.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "block/holders.h"
#include "block/location.h"
#include "block/types.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

struct ControlReply {
  ErrorCode code = ErrorCode::Ok;
  std::string message;
  std::string body;  // the packed reply struct when code is Ok
  template <class V>
  void fields(V& v) {
    v("code", code);
    v("message", message);
    v("body", body);
  }
};

/// Index of a dataserver that was started with --join: it takes whatever slot it is given.
constexpr Slot kAnySlot = UINT32_MAX;

struct NodeIdentity {
  Release release = own_release();
  Slot index = 0;                // of its command line, or kAnySlot
  std::uint32_t slot_count = 0;  // of its command line
  bool blank = false;            // belongs to no cluster yet
  ClusterId cluster;
  RingNumber ring = 0;
  Generation generation;
  template <class V>
  void fields(V& v) {
    v("release", release);
    v("index", index);
    v("slot_count", slot_count);
    v("blank", blank);
    v("cluster", cluster);
    v("ring", ring);
    v("generation", generation);
  }
};

struct ReserveReply {
  NodeIdentity identity;
  Uuid start_id;  // random, of this process
  Location location = {};
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t disk_id = 0;
  template <class V>
  void fields(V& v) {
    v("identity", identity);
    v("start_id", start_id);
    v.since(17, "location", location);
    v.since(17, "total_bytes", total_bytes);
    v.since(17, "free_bytes", free_bytes);
    v.since(17, "disk_id", disk_id);
  }
};
/// Before a ring is created, or its dataserver is moved here: the server keeps itself for this cluster for 30 s.
/// Refused when it belongs to, or is kept for, another one.
struct ReserveRequest {
  static constexpr const char* kMethod = "node.reserve";
  using Reply = ReserveReply;
  std::uint32_t level = level_in_use();  // the filesystem's
  ClusterId cluster;
  template <class V>
  void fields(V& v) {
    v("level", level);
    v("cluster", cluster);
  }
};

struct RangeProgress {
  Range range{};
  bool complete = false;
  std::uint64_t blocks_left = 0;
  std::uint64_t blocks_per_second = 0;
  bool no_source = false;   // every other holder has answered and none is complete: data is lost until declared
  std::uint64_t list = 0;   // number of the range's list that this is true under
  bool behind = false;      // not complete, but it was: it has all that was acknowledged until it lost power
  std::uint64_t bytes = 0;  // what this server's copy of the range takes on its disk, without dead records
  bool returned = false;    // it was no holder for a while and has not caught up: its blocks may be older ones
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("complete", complete);
    v("blocks_left", blocks_left);
    v("blocks_per_second", blocks_per_second);
    v("no_source", no_source);
    v("list", list);
    v("behind", behind);
    v.since(17, "bytes", bytes);
    v.since(18, "returned", returned);
  }
};

/// A dataserver tells of its disk only if that hangs, is slow, or takes at least half as long as a slow one.
struct SlowDisk {
  static constexpr std::uint64_t kSlowMs = 100;
  static constexpr std::uint64_t kHangsMs = 20'000;
  std::string directory;
  std::uint64_t median_ms = 0;  // of its last requests
  std::uint64_t oldest_ms = 0;  // the age of the oldest request that has not ended
  template <class V>
  void fields(V& v) {
    v("directory", directory);
    v("median_ms", median_ms);
    v("oldest_ms", oldest_ms);
  }
};

struct HeartbeatReply {
  NodeIdentity identity;
  Uuid start_id;                   // random, of this process: asks for a term when it is new
  Uuid boot;                       // of the machine
  std::int64_t clock = 0;          // of this process, as it answers: comes back as `heard_clock`
  std::uint64_t term_synced = 0;   // greatest term granted to it that is in its superblock
  std::uint64_t fence_synced = 0;  // greatest fence number it enforces
  std::uint64_t lists_synced = 0;  // it has all lists of holders up to this number in its superblock
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t disk_id = 0;         // dataservers with the same share this space
  std::uint64_t blocks = 0;          // stored, all copies
  std::uint64_t blocks_mended = 0;   // since it started
  std::uint64_t writes_blocked = 0;  // parked for another server
  std::uint32_t blocked_on = 0;      // that server's slot
  std::uint64_t blocked_ms = 0;      // the longest
  std::vector<RangeProgress> ranges;
  std::vector<Range> left;  // it is no holder of these any more, and still has their data
  // The greatest ever told by heartbeats, as kept in the superblock: a metaserver behind them is an old backup.
  std::uint64_t durable_index = 0;
  InodeNumber inode_high = 0;
  Location location = {};
  std::uint64_t stored_bytes = 0;  // of all its copies, also of those in `left`, without dead records
  std::uint64_t dead_bytes = 0;    // what compaction could give back
  // Of the disk of which --max-size gives it a part; else 0.
  std::uint64_t whole_disk_id = 0;
  std::uint64_t whole_free_bytes = 0;
  std::uint64_t log_synced = 0;  // the end of a record in its log that is durable, or 0: comes back as `heard_synced`
  std::optional<SlowDisk> slow_disk = {};
  template <class V>
  void fields(V& v) {
    v("identity", identity);
    v("start_id", start_id);
    v("boot", boot);
    v("clock", clock);
    v("term_synced", term_synced);
    v("fence_synced", fence_synced);
    v("lists_synced", lists_synced);
    v("total_bytes", total_bytes);
    v("free_bytes", free_bytes);
    v("disk_id", disk_id);
    v("blocks", blocks);
    v("blocks_mended", blocks_mended);
    v("writes_blocked", writes_blocked);
    v("blocked_on", blocked_on);
    v("blocked_ms", blocked_ms);
    v("ranges", ranges);
    v("left", left);
    v("durable_index", durable_index);
    v("inode_high", inode_high);
    v.since(17, "location", location);
    v.since(17, "stored_bytes", stored_bytes);
    v.since(17, "dead_bytes", dead_bytes);
    v.since(17, "whole_disk_id", whole_disk_id);
    v.since(17, "whole_free_bytes", whole_free_bytes);
    v.since(18, "log_synced", log_synced);
    v.since(18, "slow_disk", slow_disk);
  }
};

struct Fence {
  std::uint64_t number = 0;  // rises by one
  SessionId session;
  template <class V>
  void fields(V& v) {
    v("number", number);
    v("session", session);
  }
};

/// A range of which no complete copy was left, declared so: blocks that nobody knows, of inodes up to this one, read as
/// lost. Not so in a file that was truncated to nothing since.
struct LostRange {
  Range range{};
  InodeNumber inode_high = 0;
  std::uint64_t later_cuts = 0;  // cuts above this number came after the loss; 0: it is not known which did
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("inode_high", inode_high);
    v.since(17, "later_cuts", later_cuts);
  }
};

/// "You are slot s of ring r of cluster c." A blank server becomes that; any other difference is Refused.
///
/// Terms: the metaserver sees a start_id it has not granted a term to, logs a grant and sends it here (term_for ==
/// start_id); the server syncs it and answers term_synced; the metaserver logs the confirmation and sends
/// term_confirmed. Only then does the server give versions in it, and only then does it take forwards: a slot whose
/// confirmed term is 0 has never stored anything, and a store that was put aside for another has missed nothing as long
/// as no higher term is.
///
/// The grant to take writes runs for 10 s from `heard_clock`, the moment of this process at which it gave the last
/// reply that the caller has: so a call that lay in a queue while the server was stopped grants nothing. The first call
/// of a start (heard_start differs) grants nothing either, it brings fences; the second follows at once. The reply
/// tells the state after the request was heeded.
struct HeartbeatRequest {
  static constexpr const char* kMethod = "node.heartbeat";
  using Reply = HeartbeatReply;
  std::uint32_t level = level_in_use();  // the filesystem's
  ClusterId cluster;
  RingNumber ring = 0;
  Slot slot = 0;
  std::vector<std::string> addresses;  // of all slots; of those that have left for good: empty
  std::vector<HolderList> lists;       // above the lists_synced it last answered; all, if the caller has no answer yet
  std::string metaserver;              // addresses of all metaservers (env/addresses.h), the caller's first
  std::uint64_t epoch = 0;
  Uuid start;                        // of the caller: the one that is obeyed (leader.h)
  std::string place;                 // of the caller
  std::uint64_t durable_index = 0;   // kept in the superblock: a metaserver behind it is an old backup
  InodeNumber inode_high = 0;        // greatest inode ever made
  Generation confirmed_generation;   // of this slot's store, as last confirmed
  std::uint64_t confirmed_term = 0;  // of this slot
  bool complete_at_birth = false;    // no store of this slot has ever taken a write: nothing can be missing
  Uuid heard_start;                  // start_id and clock of the last reply that the metaserver has
  std::int64_t heard_clock = 0;
  Uuid term_for;
  std::uint64_t term_granted = 0;
  bool term_confirmed = false;
  std::vector<Fence> fences;     // above the fence_synced it last answered
  std::vector<LostRange> lost;   // of ring.declare_lost, ever
  std::vector<Range> lost_now;   // those of which nobody has been complete since
  std::vector<Range> forget;     // of `left`: others have all copies, so their space may be freed
  Location known_location = {};  // of this slot, as the metadata has it: tells a missing disk from an emptied one
  /// Of the same reply as `heard_start`. A store with a shorter log was copied while that start ran.
  std::uint64_t heard_synced = 0;
  /// Metadata from before this change would free data that is to stay. An idle store saves `durable_index` for it too.
  std::uint64_t reprieve_index = 0;
  std::uint64_t restore_epoch = 0;  // that the last restore began: see FileRef::epoch
  template <class V>
  void fields(V& v) {
    v("level", level);
    v("cluster", cluster);
    v("ring", ring);
    v("slot", slot);
    v("addresses", addresses);
    v("lists", lists);
    v("metaserver", metaserver);
    v("epoch", epoch);
    v("start", start);
    v("place", place);
    v("durable_index", durable_index);
    v("inode_high", inode_high);
    v("confirmed_generation", confirmed_generation);
    v("confirmed_term", confirmed_term);
    v("complete_at_birth", complete_at_birth);
    v("heard_start", heard_start);
    v("heard_clock", heard_clock);
    v("term_for", term_for);
    v("term_granted", term_granted);
    v("term_confirmed", term_confirmed);
    v("fences", fences);
    v("lost", lost);
    v("lost_now", lost_now);
    v("forget", forget);
    v.since(17, "known_location", known_location);
    v.since(18, "heard_synced", heard_synced);
    v.since(18, "reprieve_index", reprieve_index);
    v.since(18, "restore_epoch", restore_epoch);
  }
};

/// Cuts and deletions to record; answered when they survive a power cut, by the process that recorded them.
struct CutsReply {
  Uuid start_id;
  template <class V>
  void fields(V& v) {
    v("start_id", start_id);
  }
};
struct CutsRequest {
  static constexpr const char* kMethod = "node.cuts";
  using Reply = CutsReply;
  ClusterId cluster;
  Uuid start;  // of the caller
  std::vector<CutRecord> records;
  /// These are deletions of snapshots. They free nothing themselves, but no file of a snapshot is freed before them.
  bool frees_snapshots = false;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("start", start);
    v("records", records);
    v.since(18, "frees_snapshots", frees_snapshots);
  }
};

/// A call to another dataserver of the ring, which the caller cannot reach itself: the answer as it came.
struct PassOnReply {
  std::string answer;  // a packed ControlReply
  template <class V>
  void fields(V& v) {
    v("answer", answer);
  }
};
struct PassOnRequest {
  static constexpr const char* kMethod = "node.pass_on";
  using Reply = PassOnReply;
  ClusterId cluster;
  Uuid start;  // of the caller
  Slot to = 0;
  std::string method;  // of those in this file
  std::string packed;
  std::uint32_t wait_ms = 0;  // for the answer, at most
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("start", start);
    v("to", to);
    v("method", method);
    v("packed", packed);
    v("wait_ms", wait_ms);
  }
};

/// How far the data of files reaches here: end of the last byte that counts, for each inode asked.
struct ExtentsReply {
  std::vector<std::uint64_t> sizes;
  /// For each of `known_sizes`: the first byte from there on that was never written, in the ranges that this server is
  /// complete for. UINT64_MAX: there are no such ranges.
  std::vector<std::uint64_t> gaps = {};
  template <class V>
  void fields(V& v) {
    v("sizes", sizes);
    v.since(17, "gaps", gaps);
  }
};
struct ExtentsRequest {
  static constexpr const char* kMethod = "node.extents";
  using Reply = ExtentsReply;
  ClusterId cluster;
  std::vector<FileRef> files;
  std::vector<std::uint64_t> known_sizes = {};  // of each file, if gaps are asked for
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("files", files);
    v.since(17, "known_sizes", known_sizes);
  }
};

}  // namespace mendfs::protocol
