// The block protocol between dataservers: forwards, and what a holder fetches from another. As data.h.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "block/number_page.h"
#include "block/run.h"
#include "block/types.h"
#include "protocol/block/data.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

/// From a primary to another holder: runs with their versions; data follows run by run. Refused when `term` is below
/// one this server has already synced for that primary. The bytes are checked on arrival by the checksum of the
/// message.
struct ForwardRequest {
  static constexpr MessageType kType = MessageType::Forward;
  using Reply = HolderPosition;
  std::uint64_t term = 0;   // the sender's, apart from the versions'
  std::uint64_t lists = 0;  // as FileRef::lists
  Range range{};
  Version committed;                 // every version at or below it is on all holders
  std::uint64_t answered_below = 0;  // of the writer's session
  bool durable = false;
  CutList cuts;                  // of the file
  std::vector<RunSummary> runs;  // of one file
  /// If FileRef::is_elsewhere(). So whoever stores a byte of a new top has sealed the old one.
  std::optional<FileRef> file = std::nullopt;
  template <class V>
  void fields(V& v) {
    v("term", term);
    v("lists", lists);
    v("range", range);
    v("committed", committed);
    v("answered_below", answered_below);
    v("durable", durable);
    v("cuts", cuts);
    v("runs", runs);
    v("file", file);
  }
};

struct FetchPart {
  InodeNumber inode = 0;
  BlockRun blocks;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("blocks", blocks);
  }
};
struct FetchMiss {
  FetchPart part;
  BlockState state = BlockState::Absent;  // Absent, Unknown, Bad (Lost and Hole are runs)
  Version version;                        // Bad: what the index names
  template <class V>
  void fields(V& v) {
    v("part", part);
    v("state", state);
    v("version", version);
  }
};
/// The size that a file was given, by the command with this epoch and index. It has only grown since, unless there is a
/// later one.
struct Truncate {
  std::uint64_t epoch = 0;
  std::uint64_t index = 0;
  std::uint64_t size = 0;
  auto operator<=>(const Truncate&) const = default;
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("index", index);
    v("size", size);
  }
};
struct CutRecord {
  InodeNumber inode = 0;  // as FileRef::inode
  CutList cuts;
  bool deleted = false;
  DataPlace moved_to = {};  // deleted here, because the file's bytes are there now
  /// What the file with this inode number consisted of when it got its newest top, if that is not just this number. For
  /// the restore of a checkpoint. It stays when the bytes of this number are deleted.
  std::optional<FileRef> newest = std::nullopt;
  /// The last one of the file with this inode number, and kept like `newest`. No block tells of zeros at the end.
  std::optional<Truncate> truncate = std::nullopt;
  bool is_empty() const { return !deleted && cuts.number() == 0 && !newest && !truncate; }
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("cuts", cuts);
    v("deleted", deleted);
    v("moved_to", moved_to);
    v("newest", newest);
    v.since(18, "truncate", truncate);
  }
};

/// What dataservers record of a file that is_elsewhere(): where it is, and the cuts of all its layers.
inline std::vector<CutRecord> records_of(const FileRef& file) {
  std::vector<CutRecord> records;
  records.reserve(file.below.size() + 2);
  for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer)
    records.push_back({file.number_of(layer), file.cuts_of(layer)});
  if (!file.is_elsewhere()) return records;
  records.push_back({file.owner, {}, false, {}, file});
  records.back().newest->epoch = 0;
  return records;
}
struct FetchReply {
  std::vector<RunSummary> runs;
  std::vector<FetchMiss> misses;
  std::vector<CutRecord> cuts;  // of the files asked for
  bool complete = false;        // this server is complete for the range
  template <class V>
  void fields(V& v) {
    v("runs", runs);
    v("misses", misses);
    v("cuts", cuts);
    v("complete", complete);
  }
};
/// Stored runs as they are, verified by their holder, whole or split at block borders; data follows run by run.
struct FetchRequest {
  static constexpr MessageType kType = MessageType::Fetch;
  using Reply = FetchReply;
  /// Of all parts together. Longer runs, of holes and lost blocks, are fetched in pieces.
  static constexpr std::uint32_t kBlocksMax = 1u << 15;
  std::uint64_t lists = 0;  // as FileRef::lists
  Range range{};            // of all parts
  std::vector<FetchPart> parts;
  template <class V>
  void fields(V& v) {
    v("lists", lists);
    v("range", range);
    v("parts", parts);
  }
};

struct ListReply {
  std::vector<RunSummary> runs;
  std::vector<CutRecord> cuts;
  std::uint64_t cursor = 0;  // where to go on
  bool end = false;
  bool complete = false;    // this server is complete for the range
  bool rebuilding = false;  // it is not, and will not be before it has found a source itself
  Generation generation;
  std::uint64_t blocks_total = 0;     // of the range here, roughly: for progress
  Version watermark;                  // all versions up to it are committed, and stored here
  std::uint64_t lost_below = 0;       // as SyncReply::lost_below, once this server is complete
  std::uint64_t position = 0;         // of the end of its log, when the request came
  std::vector<NumberPage> dead = {};  // they go with the cuts, and stand for deletions (protocol/control/census.h)
  /// As in its LostRange, if the range was declared lost.
  InodeNumber lost_up_to = 0;
  std::uint64_t lost_later_cuts = 0;
  bool returned = false;  // as in HandshakeReply, so its last writes are not listed
  template <class V>
  void fields(V& v) {
    v("runs", runs);
    v("cuts", cuts);
    v("cursor", cursor);
    v("end", end);
    v("complete", complete);
    v("rebuilding", rebuilding);
    v("generation", generation);
    v("blocks_total", blocks_total);
    v("watermark", watermark);
    v("lost_below", lost_below);
    v("position", position);
    v("dead", dead);
    v.since(18, "lost_up_to", lost_up_to);
    v.since(18, "lost_later_cuts", lost_later_cuts);
    v.since(18, "returned", returned);
  }
};
/// What a server holds of a range with a version above `above`, in the order of its segments: current runs only,
/// without their digests, and the cuts and deletions beside them. The end is reached when the cursor has passed
/// all that was there at the last request.
///
/// To get all cuts without a walk through all segments, first list with `only_cuts` to the end. Then list the runs,
/// with the `position` of the first reply as `cuts_from`.
struct ListRequest {
  static constexpr MessageType kType = MessageType::List;
  using Reply = ListReply;
  static constexpr std::uint64_t kNoMoreCuts = UINT64_MAX - 1;
  std::uint64_t lists = 0;  // as FileRef::lists
  Range range{};
  Version above;
  std::uint64_t cursor = 0;  // 0: from the start
  std::uint32_t run_count_max = 4096;
  Version withdrawn;       // a primary's: it has promised no version up to this one any more (write_data.h)
  bool only_cuts = false;  // of all files, from the index
  std::uint64_t cuts_from = kNoMoreCuts;  // also all cuts that were recorded from this position on
  template <class V>
  void fields(V& v) {
    v("lists", lists);
    v("range", range);
    v("above", above);
    v("cursor", cursor);
    v("run_count_max", run_count_max);
    v("withdrawn", withdrawn);
    v("only_cuts", only_cuts);
    v("cuts_from", cuts_from);
  }
};

struct HandshakeReply {
  Version watermark;      // every version at or below it that was ever acknowledged is durable here
  Version newest;         // the greatest version seen here
  bool complete = false;  // up to the watermark at least
  bool returned = false;  // it was no holder for a while: what it has above the watermark counts no more
  Generation generation;
  Uuid boot;
  template <class V>
  void fields(V& v) {
    v("watermark", watermark);
    v("newest", newest);
    v("complete", complete);
    v("returned", returned);
    v("generation", generation);
    v("boot", boot);
  }
};
/// From a primary with a new confirmed term to each other holder of its range: the term is synced there and lower ones
/// are refused from then on. Refused when a higher one is known.
struct HandshakeRequest {
  static constexpr MessageType kType = MessageType::Handshake;
  using Reply = HandshakeReply;
  std::uint64_t lists = 0;  // as FileRef::lists
  Range range{};
  std::uint64_t term = 0;
  template <class V>
  void fields(V& v) {
    v("lists", lists);
    v("range", range);
    v("term", term);
  }
};

struct AskWriteReply {
  bool known = false;
  Version version;
  template <class V>
  void fields(V& v) {
    v("known", known);
    v("version", version);
  }
};
/// "Have you been forwarded this write?": a primary that has forgotten a session asks before it applies a retry.
struct AskWriteRequest {
  static constexpr MessageType kType = MessageType::AskWrite;
  using Reply = AskWriteReply;
  std::uint64_t lists = 0;  // as FileRef::lists
  WriteId id;
  Range range{};
  template <class V>
  void fields(V& v) {
    v("lists", lists);
    v("id", id);
    v("range", range);
  }
};

/// From a holder that has returned (HandshakeReply::returned) to the primary: runs that it has above its watermark. Of
/// the blocks that are older at the primary, nobody was ever told that they are written, and they must not appear now.
/// The primary writes what it has there under new versions, as any write. Answered when all holders have them.
///
/// Unavailable: not now, send the same again.
struct WriteAnewRequest {
  static constexpr MessageType kType = MessageType::WriteAnew;
  using Reply = Nothing;
  static constexpr std::uint32_t kBlocksMax = 1024;  // of all runs together; longer runs are sent in pieces
  std::uint64_t lists = 0;                           // as FileRef::lists
  Range range{};
  CutList cuts;                  // of the file
  std::vector<RunSummary> runs;  // of one file, without their digests
  template <class V>
  void fields(V& v) {
    v("lists", lists);
    v("range", range);
    v("cuts", cuts);
    v("runs", runs);
  }
};

/// From a former holder, before it frees a range: its copies of blocks that a present holder has lost. Data follows run
/// by run. The holder takes a block only where its own copy of the same version is lost or damaged, so nothing appears
/// that was not written there. Answered when that is durable.
struct OfferRequest {
  static constexpr MessageType kType = MessageType::Offer;
  using Reply = Nothing;
  static constexpr std::uint32_t kBlocksMax = 1024;  // of all runs together
  Range range{};
  std::vector<RunSummary> runs;
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("runs", runs);
  }
};

}  // namespace mendfs::protocol
