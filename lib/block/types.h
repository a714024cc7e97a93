// The identities that everything is built from (docs/internals/design.md, "Identities and placement").
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "block/striping.h"

namespace mendfs {

/// A file, for ever: never used again, not even when a power cut loses the end of the log, because the high 24 bits
/// are the start epoch of the metaserver that made it.
using InodeNumber = std::uint64_t;
constexpr InodeNumber kRootInode = 1;
constexpr int kEpochShift = 40;

using RingNumber = std::uint64_t;
/// A dataserver of the filesystem: 0, 1, ... A number is never given to another one.
using Slot = std::uint32_t;
/// The blocks of a column of a ring (placement.h). They share their holders (holders.h).
enum class Range : std::uint32_t {};

constexpr std::uint32_t kBlockSizeDefault = 512;
constexpr std::uint32_t kBlockSizeMin = 512;
constexpr std::uint32_t kBlockSizeMax = 1u << 20;
constexpr std::uint32_t kStripeSizeMax = Striping::kStripeBlocksMax * kBlockSizeMin;
constexpr std::uint32_t kCopyCountMax = 5;
constexpr std::uint32_t kCopyCountDefault = 2;  // of new rings
constexpr std::uint32_t kSlotCountMax = 256;    // This bounds no Slot: those of former dataservers stay taken.
/// Files end below this offset, as on Linux (loff_t).
constexpr std::uint64_t kFileSizeMax = 0x7fff'ffff'ffff'ffffULL - 0xfff;

/// 128 random bits.
struct Uuid {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  auto operator<=>(const Uuid&) const = default;
  bool is_zero() const { return high == 0 && low == 0; }
  template <class V>
  void fields(V& v) {
    v("high", high);
    v("low", low);
  }
};
std::string to_string(const Uuid& id);  // 32 hex digits

using ClusterId = Uuid;
using SessionId = Uuid;
/// A life of a dataserver's store: an emptied directory begins a new one.
using Generation = Uuid;

/// How the blocks of a file are spread. It changes only together with its data number (DataPlace): a rename moves no
/// block.
struct Layout {
  RingNumber ring = 0;
  std::uint32_t slot_count = 0;  // N, the ring's columns: 2 .. kSlotCountMax
  std::uint32_t start = 0;       // x, 0 .. N-1
  std::uint32_t block_size = kBlockSizeDefault;
  std::uint32_t copy_count = kCopyCountDefault;  // R, 1 .. N
  std::uint32_t stripe_blocks = 1;               // so many blocks in a row are in one column; a power of two

  Striping striping() const { return {slot_count, stripe_blocks}; }
  std::uint64_t stripe_size() const { return std::uint64_t{stripe_blocks} * block_size; }
  bool operator==(const Layout&) const = default;
  template <class V>
  void fields(V& v) {
    v("ring", ring);
    v("slot_count", slot_count);
    v("start", start);
    v("block_size", block_size);
    v("copy_count", copy_count);
    v.since(18, "stripe_blocks", stripe_blocks);
  }
};

/// Under which number dataservers keep the bytes of a file, and how they are spread. The number is that of the file's
/// inode until the bytes are moved (docs/decisions/0026-data-numbers.md). No number is ever used again.
struct DataPlace {
  InodeNumber number = 0;  // 0: none
  Layout layout;
  bool operator==(const DataPlace&) const = default;
  template <class V>
  void fields(V& v) {
    v("number", number);
    v("layout", layout);
  }
};

/// The order of what was written to a block, made by the block's primary. Zero means: never written.
struct Version {
  std::uint64_t term = 0;
  std::uint64_t count = 0;
  auto operator<=>(const Version&) const = default;
  bool is_zero() const { return term == 0 && count == 0; }
  template <class V>
  void fields(V& v) {
    v("term", term);
    v("count", count);
  }
};

/// Which write of which client: kept with the data, so that a retry is known again.
struct WriteId {
  SessionId session;
  std::uint64_t sequence = 0;
  auto operator<=>(const WriteId&) const = default;
  template <class V>
  void fields(V& v) {
    v("session", session);
    v("sequence", sequence);
  }
};

/// As a limit: all bytes count. A cut to this size cuts nothing off, and is a seal.
constexpr std::uint64_t kEndless = UINT64_MAX;

/// One shrink of a file: bytes from `size` on that were written under a lower number are dead, for every purpose.
struct Cut {
  std::uint64_t number = 0;
  std::uint64_t size = 0;
  bool operator==(const Cut&) const = default;
  template <class V>
  void fields(V& v) {
    v("number", number);
    v("size", size);
  }
};

/// The cuts of a file that matter: numbers rise, sizes rise (a cut to fewer bytes makes the earlier, longer ones
/// irrelevant). Everything a server must know to judge any run of the file, so no server ever has to ask.
///
///   truncated to 100 (cut 1), then to 40 (cut 2), then to 70 (cut 3):   {2, 40} {3, 70}
///   a run written under cut 0 or 1 ends at byte 40, one under cut 2 at byte 70, one under cut 3 nowhere.
class CutList {
 public:
  /// The newest number, 0 when never cut: new runs are written under it.
  std::uint64_t number() const { return cuts_.empty() ? 0 : cuts_.back().number; }
  /// Bytes of a run written under `number` that still count: up to this offset of the file; UINT64_MAX: all.
  std::uint64_t limit_for(std::uint64_t number) const;
  /// The newest cut is a seal: this data number is a layer of other files, and nobody's top.
  bool is_sealed() const { return !cuts_.empty() && cuts_.back().size == kEndless; }
  /// Adds a cut; one that is already covered changes nothing. Returns whether something changed.
  bool add(Cut cut);
  bool merge(const CutList& other);
  const std::vector<Cut>& cuts() const { return cuts_; }
  bool operator==(const CutList&) const = default;
  template <class V>
  void fields(V& v) {
    v("cuts", cuts_);
  }

 private:
  std::vector<Cut> cuts_;
};
/// Cut of a deleted file: to nothing, and no write is taken after it.
constexpr std::uint64_t kCutDeleted = UINT64_MAX;

/// Frozen bytes that show wherever those above have never written a block (docs/decisions/0030-layers.md). All layers
/// of a file have its layout.
struct Layer {
  InodeNumber number = 0;  // by which dataservers know it
  CutList cuts;
  std::uint64_t limit = kEndless;  // from this offset on, nothing shows of it or of those below it
  bool operator==(const Layer&) const = default;
  template <class V>
  void fields(V& v) {
    v("number", number);
    v("cuts", cuts);
    v("limit", limit);
  }
};

using Digest = std::array<std::byte, 32>;

/// Blocks of one file that follow each other in a column: what one server holds of a range.
struct BlockRun {
  BlockIndex first = 0;
  Striping step = {};  // of the layout; the default is for every block
  std::uint32_t count = 0;

  BlockIndex at(std::uint32_t index) const { return step.advance(first, index); }
  BlockIndex last() const { return at(count - 1); }
  /// Returns how many of them lie before `block`.
  std::uint32_t count_before(BlockIndex block) const {
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(count, step.count_between(first, block)));
  }
  bool contains(BlockIndex block) const {
    return count > 0 && block >= first && block <= last() && step.residue_of(block) == step.residue_of(first);
  }
  bool operator==(const BlockRun&) const = default;
  template <class V>
  void fields(V& v) {
    v("first", first);
    v("step", step.packed());
    v("count", count);
  }
};

}  // namespace mendfs
