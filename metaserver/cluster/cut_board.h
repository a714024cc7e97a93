// Cuts and deletions that every holder must record: who has acknowledged which. What a dataserver acknowledged counts
// while it runs: after its next start it may have another store, and may have filled that from a server which had not
// heard of the cut. Pure; loop thread only.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "block/types.h"
#include "protocol/block/data.h"
#include "protocol/block/ring_data.h"

namespace mendfs::metaserver {

class CutBoard {
 public:
  /// The dataservers that must record everything. One that comes in later takes from the others what these have
  /// recorded before.
  void set_holders(std::set<Slot> holders) { holders_ = std::move(holders); }
  /// The latest start of a dataserver whose term is confirmed; zero: there is none, and nothing counts.
  void set_start(Slot slot, const Uuid& start) {
    if (starts_[slot] == start) return;
    starts_[slot] = start;
    for (auto& [inode, item] : items_) item.acknowledged.erase(slot);
  }
  std::size_t size() const { return items_.size(); }
  bool contains(InodeNumber inode) const { return items_.contains(inode); }

  /// A newer cut or a deletion takes the place of what was there, and must be acknowledged anew. Whether this is news.
  bool add(const protocol::CutRecord& record) {
    const auto [item, fresh] = items_.try_emplace(record.inode, Item{record, {}});
    if (fresh) return true;
    if (!is_newer(record, item->second.record)) return false;
    item->second = Item{record, {}};
    return true;
  }

  bool is_start(Slot slot, const Uuid& start) const {
    const auto known = starts_.find(slot);
    return known != starts_.end() && known->second == start;
  }

  /// What to tell a slot next.
  std::vector<protocol::CutRecord> for_slot(Slot slot, std::size_t count_max) const {
    std::vector<protocol::CutRecord> records;
    if (!holders_.contains(slot)) return records;
    for (const auto& [inode, item] : items_) {
      if (records.size() == count_max) break;
      if (!item.acknowledged.contains(slot)) records.push_back(item.record);
    }
    return records;
  }

  /// The slot's process `start` has recorded these.
  void acknowledge(Slot slot, const Uuid& start, const std::vector<protocol::CutRecord>& records) {
    if (!is_start(slot, start)) return;
    for (const protocol::CutRecord& record : records) {
      const auto found = items_.find(record.inode);
      // A newer one may have come while this one was on its way.
      if (found == items_.end() || is_newer(found->second.record, record)) continue;
      found->second.acknowledged.insert(slot);
    }
  }
  /// What all holders have recorded now: it leaves the board.
  std::vector<protocol::CutRecord> take_done() {
    std::vector<protocol::CutRecord> done;
    std::erase_if(items_, [&](const auto& entry) {
      const std::set<Slot>& acknowledged = entry.second.acknowledged;
      const bool is_done = !holders_.empty() &&
                           std::includes(acknowledged.begin(), acknowledged.end(), holders_.begin(), holders_.end());
      if (is_done) done.push_back(entry.second.record);
      return is_done;
    });
    return done;
  }

 private:
  struct Item {
    protocol::CutRecord record;
    std::set<Slot> acknowledged;
  };
  static bool is_newer(const protocol::CutRecord& a, const protocol::CutRecord& b) {
    return a.deleted != b.deleted ? a.deleted : a.cuts.number() > b.cuts.number();
  }

  std::set<Slot> holders_;
  std::map<Slot, Uuid> starts_;
  std::map<InodeNumber, Item> items_;
};

}  // namespace mendfs::metaserver
