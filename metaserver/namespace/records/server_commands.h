// The commands about dataservers and rings (command.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "block/holders.h"
#include "block/inherited_settings.h"
#include "block/types.h"
#include "metaserver/namespace/records/command_traits.h"
#include "metaserver/namespace/records/pool_commands.h"
#include "metaserver/namespace/records/ring_record.h"

namespace mendfs::metaserver {

/// A dataserver's place in a new ring and the store it was reserved with.
struct NewSlot {
  std::string address;  // host:port, normalised
  Generation generation;
  Location location = {};
  template <class V>
  void fields(V& v) {
    v("address", address);
    v("generation", generation);
    v.since(17, "location", location);
  }
};

/// Makes the cluster, its first ring and its root directory. Once.
struct CreateCluster {
  static constexpr CommandTraits kTraits{1, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  ClusterId cluster;
  std::uint64_t name_seed = 0;  // random: orders directories, so that nobody can choose names that collide
  std::vector<NewSlot> slots;
  std::uint32_t block_size = kBlockSizeDefault;
  std::uint32_t copy_count = kCopyCountDefault;
  std::uint32_t root_uid = 0;
  std::uint32_t root_gid = 0;
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("name_seed", name_seed);
    v("slots", slots);
    v("block_size", block_size);
    v("copy_count", copy_count);
    v("root_uid", root_uid);
    v("root_gid", root_gid);
  }
};

/// A start of a dataserver asks for a term, above all of its slot before. The reply is a TermReply; a start that was
/// granted one gets the same again.
struct GrantTerm {
  static constexpr CommandTraits kTraits{2, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Slot slot = 0;
  Uuid start_id;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("start_id", start_id);
  }
};

struct TermReply {
  std::uint64_t term = 0;
  template <class V>
  void fields(V& v) {
    v("term", term);
  }
};

/// The dataserver has it in its superblock. Stale unless it is the slot's last granted term.
struct ConfirmTerm {
  static constexpr CommandTraits kTraits{3, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Slot slot = 0;
  std::uint64_t term = 0;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("term", term);
  }
};

/// This store is the slot's from now on: the one before, should it come back, is complete for nothing.
struct ConfirmGeneration {
  static constexpr CommandTraits kTraits{4, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Slot slot = 0;
  Generation generation;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("generation", generation);
  }
};

/// Blocks of these ranges that nobody knows, of inodes made until now, are lost.
struct DeclareLost {
  static constexpr CommandTraits kTraits{5, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  std::vector<Range> ranges;
  template <class V>
  void fields(V& v) {
    v("ranges", ranges);
  }
};

/// The dataserver of this slot is at another address from now on.
struct MoveSlot {
  static constexpr CommandTraits kTraits{31, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Slot slot = 0;
  std::string address;  // host:port, normalised
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("address", address);
  }
};

/// As CreateCluster, which is of an earlier version.
struct MakeCluster : CreateCluster {
  static constexpr CommandTraits kTraits{41, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  std::uint32_t write_min = kCopyCountDefault;
  std::vector<NewRing> pool = {};  // none: one ring of all slots
  template <class V>
  void fields(V& v) {
    CreateCluster::fields(v);
    v("write_min", write_min);
    v.since(17, "pool", pool);
  }
};

/// Others hold these ranges from now on. All or none: Stale if a list has changed since it was looked at.
struct SetHolders {
  static constexpr CommandTraits kTraits{42, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  struct Change {
    Range range{};
    std::uint64_t seen = 0;     // number of the list that this was decided on
    std::vector<Slot> holders;  // the primary first; at least one of them was a holder before
    template <class V>
    void fields(V& v) {
      v("range", range);
      v("seen", seen);
      v("holders", holders);
    }
  };
  std::vector<Change> changes;
  template <class V>
  void fields(V& v) {
    v("changes", changes);
  }
};

/// A dataserver joins. It holds nothing yet. The reply is a SlotReply.
struct AddServer {
  static constexpr CommandTraits kTraits{43, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  NewSlot server;
  template <class V>
  void fields(V& v) {
    v("server", server);
  }
};

struct SlotReply {
  Slot slot = 0;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
  }
};

/// The ranges of a dataserver are to be given to others (LeavingRecord), or are not any more.
struct SetLeaving {
  static constexpr CommandTraits kTraits{44, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Slot slot = 0;
  bool is_leaving = false;
  Slot heir = UINT32_MAX;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("is_leaving", is_leaving);
    v("heir", heir);
  }
};

/// The same for several dataservers: all or none.
struct SetManyLeaving {
  static constexpr CommandTraits kTraits{55, 17, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  std::vector<SetLeaving> servers;
  template <class V>
  void fields(V& v) {
    v("servers", servers);
  }
};

/// A dataserver has said that it stands elsewhere.
struct SetLocation {
  static constexpr CommandTraits kTraits{54, 17, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Slot slot = 0;
  Location location;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
    v("location", location);
  }
};

/// A dataserver that holds nothing leaves for good.
struct RemoveServer {
  static constexpr CommandTraits kTraits{45, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  Slot slot = 0;
  template <class V>
  void fields(V& v) {
    v("slot", slot);
  }
};

/// Rings that take new files are succeeded by rings of these dataservers. Only in logs of level 16.
struct RenewRings {
  static constexpr CommandTraits kTraits{46, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  std::vector<Slot> servers;
  template <class V>
  void fields(V& v) {
    v("servers", servers);
  }
};

/// What is made in a directory from now on is kept like this. If there is no such ring, one is made of `servers`; since
/// level 17 a SetPool comes first.
struct SetRedundancy {
  static constexpr CommandTraits kTraits{47, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  InodeNumber directory = 0;
  std::uint32_t block_size = kBlockSizeDefault;
  std::uint32_t copy_count = kCopyCountDefault;
  std::uint32_t write_min = kCopyCountDefault;
  std::vector<Slot> servers;
  std::uint32_t stripe_blocks = 1;
  InheritedSettings inherited = {};
  template <class V>
  void fields(V& v) {
    v("directory", directory);
    v("block_size", block_size);
    v("copy_count", copy_count);
    v("write_min", write_min);
    v("servers", servers);
    v.since(18, "stripe_blocks", stripe_blocks);
    inherited.fields(v);
  }
};

/// No file or folder has more copies than this. Rings with more have only so many from now on.
struct LimitCopies {
  static constexpr CommandTraits kTraits{53, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  std::uint32_t copy_count = 0;
  template <class V>
  void fields(V& v) {
    v("copy_count", copy_count);
  }
};

/// What the dataservers know better than this metadata, as TakeData (data_commands.h): who holds what, and where they
/// are.
struct TakeRing {
  static constexpr CommandTraits kTraits{52, 16, Affects::Cluster, Announce::Later, Quotas::Ignored, Special::None};
  struct Store {
    Slot slot = 0;
    Generation generation;  // of the store that was confirmed last
    std::uint64_t confirmed_term = 0;
    template <class V>
    void fields(V& v) {
      v("slot", slot);
      v("generation", generation);
      v("confirmed_term", confirmed_term);
    }
  };
  std::vector<std::string> addresses;  // of all slots; empty: as they are
  std::vector<Store> stores;
  std::vector<HolderList> lists;  // those of rings that this metadata does not know, too
  std::vector<LostRange> lost;
  template <class V>
  void fields(V& v) {
    v("addresses", addresses);
    v("stores", stores);
    v("lists", lists);
    v("lost", lost);
  }
};

}  // namespace mendfs::metaserver
