// What a store knows about itself: who it belongs to, its terms, what it is complete for. Two files of the same
// content, written and synced one after the other, each with a checksum: whatever happens during a save, the old or the
// new content is there, and rot in one file loses nothing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "block/holders.h"
#include "block/types.h"
#include "env/disk.h"
#include "env/task.h"
#include "protocol/block/data.h"
#include "protocol/control/control.h"
#include "protocol/control/leader.h"

namespace mendfs::store {

struct RangeState {
  Range range{};
  bool complete = false;            // what this store has not, nobody ever acknowledged
  bool behind = false;              // complete up to its watermark only, until it has caught up with the other holders:
                                    // set for every complete range, in the same save, when opening finds a reboot
  std::uint64_t refused_below = 0;  // term of its primary: forwards from lower ones are refused
  std::uint64_t since = 0;          // Holder::since of this slot as heeded last, or above the terms of an old copy
  bool returned = false;            // it was no holder for a while, or is an old copy, and is not complete since: what
                                    // it has above its watermark counts no more
  /// What was written in terms below it, and not synced, may be missing here: protocol::SyncReply::lost_below. A reboot
  /// raises it above all terms of before. Whoever fetches the range from a complete holder takes over what that one
  /// has.
  std::uint64_t lost_below = 0;
  /// Whether what is here with this version may have been acknowledged. `watermark`: of the range.
  bool counts(const Version& version, const Version& watermark) const {
    return !returned || version <= watermark || version.term >= since;
  }

  /// All but what later versions have added.
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("complete", complete);
    v("behind", behind);
    v("refused_below", refused_below);
  }
  template <class V>
  void later_fields(V& v) {
    v("since", since);
    v("returned", returned);
  }
};

using protocol::ConfirmedStore;

/// A client that has not asked for an fsync over so many reboots is told that its bytes may be lost.
constexpr std::size_t kEarlierLivesMax = 16;

struct Superblock {
  Generation generation;  // of this store, random, made with the directory
  std::string boot_id;    // of the disk when it was last opened; empty: un-synced bytes may be lost
  Uuid boot;              // random, new whenever un-synced bytes may have been lost
  std::vector<protocol::EarlierLife> earlier;  // before it, oldest first; the last kEarlierLivesMax

  // Who it is. Everything is zero until a metaserver adopts it.
  bool adopted = false;
  ClusterId cluster;
  RingNumber ring = 0;  // the first one
  Slot slot = 0;
  std::uint32_t slot_count = 0;  // dataservers of the filesystem
  std::vector<std::string> addresses;
  std::string metaserver;  // addresses of all (env/addresses.h), the one first that called last

  // Terms of this slot (docs/internals/design.md, "Order and versions").
  std::uint64_t term_granted = 0;
  Uuid term_for;  // the start it was granted to
  std::uint64_t term_confirmed = 0;

  bool complete_at_birth = false;         // its first ring was made with this store: nothing can be missing
  std::vector<RangeState> ranges;         // of those it holds, or has held and still has data of
  std::vector<protocol::LostRange> lost;  // as declared

  // The highest it was told: a metaserver behind them is an old backup.
  std::uint64_t metadata_epoch = 0;
  std::uint64_t metadata_index = 0;
  InodeNumber inode_high = 0;

  std::uint64_t fence_number = 0;
  std::vector<SessionId> fenced;

  bool index_damaged = false;     // build it anew at the next start
  std::uint64_t save_number = 0;  // of two intact files the higher is the newer

  protocol::Leader leader;  // whom it obeys
  /// Up to here the log was durable when this was saved, in store::Position. What the superblock says of completeness
  /// rests on it: damage below is no torn end, whether or not a Sync record tells.
  std::uint64_t durable = 0;

  /// Who holds what, as the metaserver has told last.
  HolderTable lists;

  /// Of this slot, as heard. Another store, until this one has taken its place.
  ConfirmedStore confirmed;
  /// The same of all slots: an old disk cannot know that it was exchanged, but the others do.
  std::vector<ConfirmedStore> stores;

  /// Of metaservers: never obeyed again (protocol/control/leader.h).
  std::vector<Uuid> refused_groups;

  /// The filesystem's, as heard. An older program stops here, before it meets a record that it cannot read.
  Level level = kFirstLevel;

  /// The state of a range; nullptr when nothing of it is here.
  RangeState* range_state(Range range);
  const RangeState* range_state(Range range) const { return const_cast<Superblock*>(this)->range_state(range); }
  /// Above every term in which writes of the range may have been acknowledged here.
  std::uint64_t above_terms_of(const RangeState& state) const;
  /// The number of the ring that a range is of.
  RingNumber ring_of(Range range) const { return ring + ring_index(range); }

  /// All but what the formats before level 17 have added, which is encoded behind it.
  template <class V>
  void fields(V& v) {
    v("generation", generation);
    v("boot_id", boot_id);
    v("boot", boot);
    v("earlier", earlier);
    v("adopted", adopted);
    v("cluster", cluster);
    v("ring", ring);
    v("slot", slot);
    v("slot_count", slot_count);
    v("addresses", addresses);
    v("metaserver", metaserver);
    v("term_granted", term_granted);
    v("term_for", term_for);
    v("term_confirmed", term_confirmed);
    v("complete_at_birth", complete_at_birth);
    v("ranges", ranges);
    v("lost", lost);
    v("metadata_epoch", metadata_epoch);
    v("metadata_index", metadata_index);
    v("inode_high", inode_high);
    v("fence_number", fence_number);
    v("fenced", fenced);
    v("index_damaged", index_damaged);
    v("save_number", save_number);
    v.since(17, "level", level);
    v.since(17, "stores", stores);
    v.since(17, "refused_groups", refused_groups);
  }
};

/// NotFound when there is none; Corruption when both files are damaged; Refused when this program neither works at its
/// level nor converts a store of that level.
Result<Superblock> load_superblock(Disk& disk);
/// Durable when it ends. One at a time (BlockStore::save_superblock sees to that).
Task<Result<void>> write_superblock(Disk& disk, Superblock superblock);

}  // namespace mendfs::store
