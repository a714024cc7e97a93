// The block protocol: what clients ask dataservers, in frames; what these ask each other is in ring_data.h.
//
// A frame's header is packed(MessageHeader) followed by the packed request or reply; its data is the bytes the
// message speaks of, in the order it names them. Replies carry the id of their request and come in any order.
// The first request on a connection is Hello. Ping may come at any time and is answered at once.
// Nothing here is trusted by the receiver: runs are checked (block/run.h) and sizes compared with the data.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "block/run.h"
#include "block/types.h"
#include "protocol/common/fields.h"
#include "protocol/meta/meta.h"
#include "protocol/meta/mode.h"

namespace mendfs::protocol {

enum class MessageType : std::uint8_t {
  Hello = 1,
  Ping = 2,
  Write = 3,
  Read = 4,
  Repair = 5,
  Sync = 6,
  Audit = 7,
  DirectWrite = 8,
  Map = 9,
  // Between dataservers.
  Forward = 16,
  Fetch = 17,
  List = 18,
  Handshake = 19,
  AskWrite = 20,
  WriteAnew = 21,
  Offer = 22,
  kMax = Offer,
};

struct MessageHeader {
  MessageType type = MessageType::Ping;
  bool reply = false;
  std::uint64_t id = 0;
  std::uint64_t data_checksum = 0;  // requests with data: checksum64 of it; who gets a reply checks its digests instead
  // Replies only; after any code but Ok no body follows.
  ErrorCode code = ErrorCode::Ok;
  std::string message;
  template <class V>
  void fields(V& v) {
    v("type", type);
    v("reply", reply);
    v("id", id);
    v("data_checksum", data_checksum);
    v("code", code);
    v("message", message);
  }
};

enum class Role : std::uint8_t { Client = 1, Dataserver = 2, Tool = 3, kMax = Tool };

struct HelloReply {
  Generation generation;
  std::uint64_t term = 0;  // confirmed, 0: none yet
  template <class V>
  void fields(V& v) {
    v("generation", generation);
    v("term", term);
  }
};
/// Refused when anything differs: another cluster, ring or slot, or a caller that is too old. Unavailable: not adopted
/// yet.
struct HelloRequest {
  static constexpr MessageType kType = MessageType::Hello;
  using Reply = HelloReply;
  std::uint32_t known_level = newest_level();
  Role role = Role::Client;
  ClusterId cluster;
  RingNumber ring = 0;
  Slot to_slot = 0;    // who the caller thinks it is talking to
  Slot from_slot = 0;  // dataservers
  SessionId session;   // clients
  template <class V>
  void fields(V& v) {
    v("known_level", known_level);
    v("role", role);
    v("cluster", cluster);
    v("ring", ring);
    v("to_slot", to_slot);
    v("from_slot", from_slot);
    v("session", session);
  }
};

/// The file a request is about, as the sender knows it. A server that knows newer cuts answers Stale; one that knows
/// older ones records the sender's first.
struct FileRef {
  InodeNumber inode = 0;  // Attributes::data(): dataservers know a file by this number alone
  Layout layout;
  CutList cuts;
  /// The sender knows all lists of holders up to this number. A server that does not know them all may have been taken
  /// off one, and answers Unavailable.
  std::uint64_t lists = 0;
  std::vector<Layer> below = {};  // the nearest first. Their cuts are compared and recorded as those of the top are
  InodeNumber owner = 0;          // the inode whose bytes these are; 0: that does not matter
  /// Of the metaserver that told the sender all this. A restore since then may have lost its layers and cuts. 0: that
  /// is not checked. It is never stored, so each request packs it by itself.
  std::uint64_t epoch = 0;

  /// Its inode number alone does not tell where its bytes are.
  bool is_elsewhere() const { return owner != 0 && (owner != inode || !below.empty()); }
  bool has_same_layers(const FileRef& other) const { return inode == other.inode && below == other.below; }
  /// Layer 0 is the top, 1 is the first one below it, and so on.
  InodeNumber number_of(std::uint32_t layer) const { return layer == 0 ? inode : below[layer - 1].number; }
  const CutList& cuts_of(std::uint32_t layer) const { return layer == 0 ? cuts : below[layer - 1].cuts; }
  /// Where that layer's bytes end to show, given where those of the one above it do.
  std::uint64_t limit_of(std::uint32_t layer, std::uint64_t above) const {
    return layer == 0 ? above : std::min(above, below[layer - 1].limit);
  }
  std::uint32_t layer_count() const { return static_cast<std::uint32_t>(below.size()) + 1; }
  bool operator==(const FileRef&) const = default;
  template <class V>
  void fields(V& v) {
    v("inode", inode);
    v("layout", layout);
    v("cuts", cuts);
    v("lists", lists);
    v("below", below);
    v("owner", owner);
  }
};

inline FileRef ref_of(const Attributes& file) {
  const bool is_owner = !is_layer(file.mode) && !is_in_snapshot(file.inode);
  return {file.data(), file.layout, file.cuts, 0, file.below, is_owner ? file.inode : 0};
}

/// Where in a holder's log something is, and under which life of it: durable once that holder has synced past it.
struct HolderPosition {
  Slot slot = 0;
  Uuid boot;              // of the machine: un-synced bytes may be lost when it changes
  Generation generation;  // of the store
  std::uint64_t position = 0;
  bool full = false;  // what is left of its disk is the reserve: primaries refuse writes on its behalf
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("boot", boot);
    v("generation", generation);
    v("position", position);
    v("full", full);
  }
};

enum class BlockState : std::uint8_t {
  Data = 0,
  Absent = 1,   // never written, says a server that is complete for the range: zeros
  Hole = 2,     // zeros
  Unknown = 3,  // this server is not complete for the range: ask the other copy
  Lost = 4,     // no good copy exists any more
  Bad = 5,      // damaged here: ask the other copy, and let this one repair itself
  kMax = Bad,
};

/// Index: only the states, as the index has them. Nothing is read.
enum class ReadMode : std::uint8_t { Data = 0, Digest = 1, Index = 2, kMax = Index };

struct ReadPart {
  ReadMode mode = ReadMode::Data;
  BlockRun blocks;
  template <class V>
  void fields(V& v) {
    v("mode", mode);
    v("blocks", blocks);
  }
};
/// Some blocks of a part, all in the same state and version.
struct ReadRun {
  std::uint32_t part = 0;
  BlockRun blocks;
  BlockState state = BlockState::Absent;
  Version version;
  std::vector<Digest> digests;  // state Data: of each block's B bytes as a reader sees them (cut bytes are zeros)
  std::uint32_t layer = 0;      // the highest that has them (FileRef::number_of). Absent: the lowest
  template <class V>
  void fields(V& v) {
    v("part", part);
    v("blocks", blocks);
    v("state", state);
    v("version", version);
    v("digests", digests);
    v("layer", layer);
  }
};
struct ReadReply {
  std::vector<ReadRun> runs;  // cover every block of every part, in order
  template <class V>
  void fields(V& v) {
    v("runs", runs);
  }
};
/// Data of parts in mode Data follows, B bytes for each block in state Data. In that mode the receiver verifies; in
/// mode Digest the server has read and verified its copy itself.
struct ReadRequest {
  static constexpr MessageType kType = MessageType::Read;
  using Reply = ReadReply;
  FileRef file;
  std::vector<ReadPart> parts;
  template <class V>
  void fields(V& v) {
    v("file", file);
    v("parts", parts);
    v.since(18, "epoch", file.epoch);
  }
};

struct AuditFile {
  FileRef file;
  std::vector<BlockRun> blocks;
  template <class V>
  void fields(V& v) {
    v("file", file);
    v("blocks", blocks);
    v.since(18, "epoch", file.epoch);
  }
};
/// Some blocks of a run that was asked for, all in the same state and version.
struct AuditRun {
  std::uint32_t part = 0;  // the index of the run asked for
  BlockRun blocks;
  BlockState state = BlockState::Absent;
  Version version;
  std::vector<std::uint64_t> sums;  // state Data: CopySum of each block's B bytes as a reader sees them
  std::uint32_t layer = 0;          // as in ReadRun
  template <class V>
  void fields(V& v) {
    v("part", part);
    v("blocks", blocks);
    v("state", state);
    v("version", version);
    v("sums", sums);
    v("layer", layer);
  }
};
struct AuditAnswer {
  bool is_known = false;       // or the file is deleted, or its cuts are others here
  std::vector<AuditRun> runs;  // cover every block, in order
  template <class V>
  void fields(V& v) {
    v("is_known", is_known);
    v("runs", runs);
  }
};
struct AuditReply {
  std::vector<AuditAnswer> files;
  template <class V>
  void fields(V& v) {
    v("files", files);
  }
};
/// Versions and sums of this server's copies of some blocks of some files: it reads them from its disk. What they are
/// compared with was verified by SHA-256; a copy that differs is verified by its own server when it is asked to repair.
struct AuditRequest {
  static constexpr MessageType kType = MessageType::Audit;
  using Reply = AuditReply;
  std::uint64_t seed = 0;  // of the sums; the client's choice, so that no server can know them before
  std::vector<AuditFile> files;
  template <class V>
  void fields(V& v) {
    v("seed", seed);
    v("files", files);
  }
};

struct RepairReply {
  std::uint64_t repaired = 0;  // blocks that were really mended
  template <class V>
  void fields(V& v) {
    v("repaired", repaired);
  }
};
/// "Your copy of these blocks looks wrong": the server looks itself, and fetches from another holder what is bad,
/// missing or older here, in each layer down to those that have the blocks. Answered when done.
struct RepairRequest {
  static constexpr MessageType kType = MessageType::Repair;
  using Reply = RepairReply;
  FileRef file;
  std::vector<BlockRun> blocks;
  template <class V>
  void fields(V& v) {
    v("file", file);
    v("blocks", blocks);
    v.since(18, "epoch", file.epoch);
  }
};

/// A life of a store that ended with the loss of un-synced bytes. What lay before `kept_until` in its log is still
/// there, and durable.
struct EarlierLife {
  Uuid boot;
  std::uint64_t kept_until = 0;
  template <class V>
  void fields(V& v) {
    v("boot", boot);
    v("kept_until", kept_until);
  }
};

struct SyncReply {
  HolderPosition durable;            // whose log, and up to where it survives a power cut
  std::vector<EarlierLife> earlier;  // of the same store, the last ones
  /// Of the range asked for: what was written in terms below it, and not synced, may be lost. UINT64_MAX: all of it
  /// may.
  std::uint64_t lost_below = 0;
  template <class V>
  void fields(V& v) {
    v("durable", durable);
    v("earlier", earlier);
    v("lost_below", lost_below);
  }
};
/// Answered when everything up to `position` in this server's log survives a power cut. A position beyond its end (one
/// of an earlier life, or UINT64_MAX): everything there is now.
///
/// With a range: answered once this server is complete for it. What it had lost in a reboot is here again then, and
/// durable, as far as anybody had it. Unavailable: not yet, or one of the two does not know the range's present list.
struct SyncRequest {
  static constexpr MessageType kType = MessageType::Sync;
  using Reply = SyncReply;
  std::uint64_t position = 0;
  std::uint64_t lists = 0;  // as FileRef::lists
  std::optional<Range> range;
  template <class V>
  void fields(V& v) {
    v("position", position);
    v("lists", lists);
    v("range", range);
  }
};

}  // namespace mendfs::protocol
