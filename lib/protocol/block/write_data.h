// The block protocol: how clients write. As data.h.
#pragma once

#include <cstdint>
#include <vector>

#include "block/run.h"
#include "block/types.h"
#include "protocol/block/data.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

/// Bytes for some blocks of one primary. Only the first and the last block may be partial:
///
///   blocks      first   first+N   first+2N
///   bytes       ..####  ######    ###...       first_begin = 2, last_end = 3
struct WritePart {
  RunKind kind = RunKind::Data;   // Hole: zeros, no data travels
  BlockRun blocks;                // of one column, so all with the same primary
  std::uint32_t first_begin = 0;  // bytes of the first block before those written
  std::uint32_t last_end = 0;     // end of the bytes written, within the last block; 1 .. B
  std::vector<Digest> digests;    // one for each block, none for a hole: SHA-256 of whole blocks, which the holders
                                  // store as they are; of partial blocks nobody looks at it
  std::uint64_t byte_count(std::uint32_t block_size) const {
    return std::uint64_t{blocks.count} * block_size - first_begin - (block_size - last_end);
  }
  template <class V>
  void fields(V& v) {
    v("kind", kind);
    v("blocks", blocks);
    v("first_begin", first_begin);
    v("last_end", last_end);
    v("digests", digests);
  }
};

/// A session that writes a file and syncs it again and again is promised the version of its next write there, by the
/// primary. Whatever else is written to the file there takes the promise back. A session that makes files is promised
/// the version of the first write to one that it makes later.
struct PromisedVersion {
  Version version;    // {}: none
  Version committed;  // as in a forward
  template <class V>
  void fields(V& v) {
    v("version", version);
    v("committed", committed);
  }
};

struct WriteReply {
  Version version;
  std::vector<HolderPosition> holders;  // who has it
  PromisedVersion next;                 // durable writes, and first ones
  template <class V>
  void fields(V& v) {
    v("version", version);
    v("holders", holders);
    v("next", next);
  }
};
/// To the primary of all its blocks. Answered once every copy has it; until then the request is parked.
///
/// Unavailable: not now (no confirmed term, no grant, range not ready), resend the same; Stale: newer cuts, and it will
/// not be applied any more: fetch them and send it anew under a new sequence; StaleHandle: the file is deleted;
/// Io: part of a lost block; NoSpace; Refused: the session is fenced, or the write was answered before.
struct WriteRequest {
  static constexpr MessageType kType = MessageType::Write;
  using Reply = WriteReply;
  WriteId id;
  std::uint64_t answered_below = 0;  // this session wants no answer to its writes below it (on any server) any more
  bool retry = false;                // may have arrived before
  bool was_direct = false;           // was sent as a direct write before: another holder may have it, and this one not
  bool durable = false;              // answered only when it also survives a power cut on all copies
  bool is_first = false;             // to a file that this session has made; it will make more, and wants a promise
  FileRef file;
  std::vector<WritePart> parts;  // disjoint; those with bytes of the same block follow each other, ascending
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("answered_below", answered_below);
    v("retry", retry);
    v("was_direct", was_direct);
    v("durable", durable);
    v("is_first", is_first);
    v("file", file);
    v("parts", parts);
    v.since(18, "epoch", file.epoch);
  }
};

/// The blocks of one range in a direct write.
struct DirectPart {
  Range range{};
  PromisedVersion promise;
  std::vector<WritePart> parts;  // disjoint; whole blocks, but for a first write
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("promise", promise);
    v("parts", parts);
  }
};
struct StoredPart {
  Range range{};
  PromisedVersion next;  // if this server is the primary of the range
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("next", next);
  }
};
struct DirectWriteReply {
  HolderPosition position;         // of all that was taken; it is durable here, but for a first write
  std::vector<StoredPart> stored;  // the parts that were taken; nothing is changed by the others
  template <class V>
  void fields(V& v) {
    v("position", position);
    v("stored", stored);
  }
};
/// All holders that a range had under a list have taken its blocks in a direct write.
struct CopiedPart {
  std::uint64_t sequence = 0;
  Range range{};
  std::uint64_t list = 0;  // HolderList::number
  template <class V>
  void fields(V& v) {
    v("sequence", sequence);
    v("range", range);
    v("list", list);
  }
};
/// A write under versions that were promised, sent to all holders of its blocks at the same time, to each with all the
/// blocks it holds. It is a synced one, or the first to a new file. What one of them does not take is sent as an
/// ordinary write, under the same id.
struct DirectWriteRequest {
  static constexpr MessageType kType = MessageType::DirectWrite;
  using Reply = DirectWriteReply;
  WriteId id;
  std::uint64_t answered_below = 0;       // as in a write
  std::vector<CopiedPart> on_all_copies;  // of earlier direct writes, of ranges whose primary this is
  bool is_first = false;                  // the promises are older than the file
  FileRef file;
  std::vector<DirectPart> ranges;
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("answered_below", answered_below);
    v("on_all_copies", on_all_copies);
    v("is_first", is_first);
    v("file", file);
    v("ranges", ranges);
    v.since(18, "epoch", file.epoch);
  }
};

}  // namespace mendfs::protocol
