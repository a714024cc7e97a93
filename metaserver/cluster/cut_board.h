// Cuts and deletions that dataservers must record: who has recorded which, and who is to be called now.
//
// The holders of the file's ring are called at once, and only they are waited for. One that comes in later takes from
// the others what these have recorded. But "mend meta recover" asks any majority of the dataservers what has become of
// each file, and a ring may end. So the others hear of it too, of many files in one call, and a record stays until half
// of all have it. The records stand in one order, and each dataserver acknowledges them in that order.
//
// A record that leads into another ring stays until the holders of that one have it too. So a restore finds the bytes
// as long as they exist, whatever has become of the dataservers that had them before.
//
// What a dataserver acknowledged counts while it runs: after its next start it may have another store, and may have
// filled that from a server which had not heard of the cut. Pure; loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "block/holders.h"
#include "block/types.h"
#include "env/loop.h"
#include "protocol/block/ring_data.h"

namespace mendfs::metaserver {

class CutBoard {
 public:
  /// Dataservers that do not hold the file are called after so long, or when so many records wait.
  static constexpr auto kSpreadAfter = std::chrono::seconds(5);
  static constexpr std::size_t kBatchMax = 1024;

  struct Item {
    InodeNumber inode = 0;   // under which the namespace has queued it
    std::uint32_t ring = 0;  // its index
    protocol::CutRecord record;
    std::vector<protocol::CutRecord> before = {};  // these go with it, and are recorded first
    std::uint64_t truncated_at = 0;                // as in PendingCuts
    bool is_snapshot = false;
  };
  /// For one call.
  struct Batch {
    std::vector<protocol::CutRecord> records;
    std::uint64_t through = 0;  // the place of the last one
    Uuid start;                 // of the dataserver that lacks them
  };

  void set_holders(const HolderTable& lists);
  /// The latest start of a dataserver whose term is confirmed; zero: there is none, and nothing counts.
  void set_start(Slot slot, const Uuid& start);
  const std::set<Slot>& holders_of(std::uint32_t ring) const;
  std::size_t size() const { return items_.size(); }
  std::uint64_t last_place() const { return last_place_; }

  /// A newer cut or truncate, or a deletion, takes the place of what was there, and must be acknowledged anew. Whether
  /// this is news.
  bool add(Item item);
  /// Who is to be called now. Ask after each change, and about every second.
  std::set<Slot> due(Time now);
  Batch next_batch(Slot slot) const;
  /// The next deletions behind a place, without the cuts between them. Such a batch is not to be acknowledged.
  Batch deletions_behind(std::uint64_t place) const;
  /// The slot's process `start` has recorded it. Whether that counts.
  bool acknowledge(Slot slot, const Uuid& start, const Batch& batch);
  /// Deleted snapshots may overtake what a full dataserver refuses, since they keep the files that could make room.
  Batch next_snapshots(Slot slot) const;
  bool acknowledge_snapshots(Slot slot, const Uuid& start, const Batch& batch);

  /// Whether all holders of the file have what is here under this data number. Requires: there is something.
  bool is_at_holders(InodeNumber data) const;
  /// What nobody else has to record, the oldest first.
  std::vector<Item> done(std::size_t count_max = SIZE_MAX) const;
  /// Unless a newer one has taken its place.
  void remove(const Item& item);
  /// Makes room: removes what waits for some of these, and for no other holder of its file. Add it again later.
  void drop_waiting_for(const std::set<Slot>& silent);

 private:
  struct Server {
    Uuid start;
    std::uint64_t through = 0;            // it has all records up to this place
    std::uint64_t snapshots_through = 0;  // and those of snapshots up to this one
  };

  /// The ring of an item, and the one into which it leads. Mostly they are the same.
  using Rings = std::pair<std::uint32_t, std::uint32_t>;

  static Rings rings_of(const Item& item);
  Server server(Slot slot) const;
  Batch batch_behind(std::uint64_t place, bool (*takes)(const Item&)) const;
  bool is_snapshot_done(std::uint64_t place) const;
  std::uint64_t at_holders_through(Rings rings, const std::set<Slot>& except = {}) const;
  std::uint64_t at_half_through() const;
  bool is_time_to_spread(Time now);
  void erase(std::uint64_t place);

  std::map<std::uint32_t, std::set<Slot>> ring_holders_;
  std::set<Slot> holders_;  // of any ring
  std::map<Slot, Server> servers_;

  std::map<std::uint64_t, Item> items_;                   // by place
  std::map<InodeNumber, std::uint64_t> places_;           // by data number
  std::map<Rings, std::set<std::uint64_t>> ring_places_;  // none is empty
  std::set<std::uint64_t> snapshot_places_;
  std::uint64_t last_place_ = 0;
  std::uint64_t long_list_at_ = 0;    // the last record whose list of cuts must become shorter soon
  std::uint64_t spread_through_ = 0;  // all dataservers are called for the records up to this place
  std::optional<Time> gathering_since_;
};

}  // namespace mendfs::metaserver
