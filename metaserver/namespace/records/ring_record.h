// The cluster, its ring and each slot's terms as they are stored (docs/internals/disk-format.md, "State").
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "block/inherited_settings.h"
#include "block/location.h"
#include "block/types.h"

namespace mendfs::metaserver {

struct LostRange {
  Range range{};
  InodeNumber inode_high = 0;    // unknown blocks of inodes up to this one are lost
  std::uint64_t later_cuts = 0;  // cuts above this number came after the loss; 0: it is not known which did
  template <class V>
  void fields(V& v) {
    v("range", range);
    v("inode_high", inode_high);
    v.since(17, "later_cuts", later_cuts);
  }
};

struct ClusterRecord {
  ClusterId cluster;
  std::uint64_t name_seed = 0;
  RingNumber ring = 0;
  std::vector<std::string> addresses;  // of the slots; empty: that dataserver has left for good
  std::vector<LostRange> lost;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("name_seed", name_seed);
    v("ring", ring);
    v("addresses", addresses);
    v("lost", lost);
  }
};

/// What all files of a ring have in common.
struct Redundancy {
  std::uint32_t block_size = kBlockSizeDefault;
  std::uint32_t copy_count = kCopyCountDefault;
  std::uint32_t write_min = kCopyCountDefault;  // so many copies must be made, or writes wait
  bool operator==(const Redundancy&) const = default;
  template <class V>
  void fields(V& v) {
    v("block_size", block_size);
    v("copy_count", copy_count);
    v("write_min", write_min);
  }
};

/// How files are kept. Files that differ only in what is added here share their rings.
struct StorageSetting : Redundancy {
  std::uint32_t stripe_blocks = 1;
  InheritedSettings inherited = {};

  std::uint64_t stripe_size() const { return std::uint64_t{stripe_blocks} * block_size; }
  /// Returns 0 for a stripe of one block, which changes with the block size.
  std::uint64_t chosen_stripe() const { return stripe_blocks == 1 ? 0 : stripe_size(); }
  bool operator==(const StorageSetting&) const = default;
  template <class V>
  void fields(V& v) {
    Redundancy::fields(v);
    v.since(18, "stripe_blocks", stripe_blocks);
    inherited.fields(v);
  }
};

/// A folder was set anew, and what is below it follows: its files, and those folders that were set as it was.
struct FollowingRecord {
  std::uint64_t since = 0;             // index of the log entry that has set it
  std::vector<StorageSetting> before;  // as it was set, since all last followed
  template <class V>
  void fields(V& v) {
    v("since", since);
    v("before", before);
  }
};

/// What a ring was made as. Who holds its ranges now is in their lists (lib/block/holders.h). A directory names a ring
/// only for its setting, so the record stays when the ring ends.
struct RingRecord {
  RingNumber number = 0;
  std::vector<Slot> servers;  // of its columns, as it began (first_lists()); empty: all its lists are stored
  std::uint32_t block_size = kBlockSizeDefault;
  std::uint32_t copy_count = kCopyCountDefault;
  std::uint32_t write_min = kCopyCountDefault;
  std::uint64_t first_list = 0;    // number of the lists that it began with
  RingNumber successor = 0;        // has taken its place: new files are made there; 0: none
  std::uint32_t column_count = 0;  // if there are no `servers`
  bool has_ended = false;

  Redundancy setting() const { return {block_size, copy_count, write_min}; }
  /// Whether it may be in a pool.
  bool takes_files() const { return successor == 0 && !has_ended; }
  template <class V>
  void fields(V& v) {
    v("number", number);
    v("servers", servers);
    v("block_size", block_size);
    v("copy_count", copy_count);
    v("write_min", write_min);
    v("first_list", first_list);
    v("successor", successor);
    v.since(17, "column_count", column_count);
    v.since(17, "has_ended", has_ended);
  }
};

/// The rings in which new files of a setting are made.
struct PoolRecord {
  struct Ring {
    RingNumber number = 0;
    std::uint32_t weight = 0;  // its part of the new files; 0: none for now
    template <class V>
    void fields(V& v) {
      v("number", number);
      v("weight", weight);
    }
  };
  Redundancy setting;
  std::vector<Ring> rings;

  bool has(RingNumber number) const;
  /// Of a new file. Requires: there are rings.
  RingNumber ring_for(InodeNumber inode) const;
  template <class V>
  void fields(V& v) {
    v("setting", setting);
    v("rings", rings);
  }
};

/// How many inodes name a ring.
struct RingUse {
  std::uint64_t files = 0;  // deleted ones too, until all holders know
  std::uint64_t directories = 0;
  template <class V>
  void fields(V& v) {
    v("files", files);
    v("directories", directories);
  }
};

/// A dataserver whose ranges are given to others. Once it holds none, it leaves for good.
struct LeavingRecord {
  static constexpr Slot kAnybody = UINT32_MAX;
  /// The same, and nobody waits for this dataserver to come back.
  static constexpr Slot kAnybodyAtOnce = kAnybody - 1;
  Slot heir = kAnybody;  // gets all of them
  template <class V>
  void fields(V& v) {
    v("heir", heir);
  }
};

/// Where a slot's dataserver has been: people's commands and scripts may still say so.
struct FormerAddresses {
  static constexpr std::size_t kCountMax = 64;  // the newest
  std::vector<std::string> addresses;
  template <class V>
  void fields(V& v) {
    v("addresses", addresses);
  }
};

/// Metadata was accepted although it is older than the data.
struct AcceptedLoss {
  std::uint64_t told = 0;   // dataservers knew of changes up to this one
  std::uint64_t epoch = 0;  // it was accepted in; 0: by an earlier version
  template <class V>
  void fields(V& v) {
    v("told", told);
    v.tail("epoch", epoch);
  }
};

struct SlotRecord {
  Generation generation;             // of the confirmed store
  Generation born_generation;        // of the store that was there when the filesystem was made; zero: it joined later
  std::uint64_t confirmed_term = 0;  // 0: none yet
  std::uint64_t granted_term = 0;    // >= confirmed_term
  Uuid granted_to;                   // the dataserver's start that asked for it
  Location location = {};            // as it was told last
  template <class V>
  void fields(V& v) {
    v("generation", generation);
    v("born_generation", born_generation);
    v("confirmed_term", confirmed_term);
    v("granted_term", granted_term);
    v("granted_to", granted_to);
    v.since(17, "location", location);
  }
};

}  // namespace mendfs::metaserver
