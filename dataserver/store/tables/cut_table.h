// The cuts and deletions of files: in the index, those of files in use in memory, so that a look is one probe.
#pragma once

#include <cstddef>
#include <list>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/error.h"
#include "block/types.h"
#include "dataserver/store/format/record_format.h"
#include "dataserver/store/tables/dead_numbers.h"
#include "env/kv.h"
#include "env/task.h"

namespace mendfs::store {

struct CutEntry {
  CutList cuts;
  bool deleted = false;
  Position position = 0;  // of the newest record of cuts that says exactly this; 0: there is none
  DataPlace moved_to;     // as in protocol::CutRecord
  std::optional<protocol::FileRef> newest = std::nullopt;     // the same
  std::optional<protocol::Truncate> truncate = std::nullopt;  // the same
  bool is_dead = false;  // deleted, and nothing is news any more. Not stored: DeadNumbers has it

  bool known() const { return deleted || !cuts.cuts().empty(); }
  /// Takes over what is news. Whether anything was. Whoever hears the same records in any order knows the same.
  bool merge(const protocol::CutRecord& heard);
  /// Of a deleted file, its cuts do not matter any more.
  bool is_said_by(const protocol::CutRecord& record) const {
    return deleted == record.deleted && moved_to == record.moved_to && newest == record.newest &&
           truncate == record.truncate && (deleted || cuts == record.cuts);
  }
  /// For others, and for the record that says exactly this.
  protocol::CutRecord record_of(InodeNumber inode) const { return {inode, cuts, deleted, moved_to, newest, truncate}; }
  /// Where the bytes of a run written under `cut` end to count.
  std::uint64_t limit_for(std::uint64_t cut) const { return deleted ? 0 : cuts.limit_for(cut); }
  template <class V>
  void fields(V& v) {
    v("cuts", cuts);
    v("deleted", deleted);
    v("position", position);
    since_17_if_set(v, "newest", newest);
    v.since(18, "truncate", truncate);
    v.tail("moved_to", moved_to);
  }
};

class CutTable {
 public:
  CutTable(Kv& kv, std::size_t cached_max) : kv_(kv), cached_max_(cached_max), dead_(kv) {}

  /// Valid until the next call.
  Result<const CutEntry*> get(InodeNumber inode);
  /// What get() needs from the store is in memory when it ends.
  Task<void> load(InodeNumber inode);
  /// Replaces a file's entry; a file that lost bytes is also noted for trimming.
  Result<void> put(InodeNumber inode, CutEntry entry, Position log_end);
  /// The same for files that are deleted, and whose bytes are nowhere else: of them nothing else counts any more.
  Result<void> put_deleted(std::span<const InodeNumber> inodes, Position log_end);
  /// The next files, `count_max` at most, whose dead runs may still be in the index, from the inode `from` on.
  Result<std::vector<InodeNumber>> next_to_trim(InodeNumber from, std::size_t count_max);
  Result<void> trimmed(std::span<const InodeNumber> inodes);

  /// To be changed by put_dead() and swept() alone.
  DeadNumbers& dead() { return dead_; }
  /// Replaces a page of dead numbers. Requires: it has all that it had.
  Result<void> put_dead(DeadEntry entry, Position log_end);
  using Entries = std::vector<std::pair<InodeNumber, CutEntry>>;
  /// As the index has them, also those of dead numbers.
  Result<Entries> stored(InodeNumber from, InodeNumber until);
  /// Of dead numbers: these entries go, and those `with_runs` are noted for trimming.
  Result<void> sweep(const Entries& entries, std::span<const InodeNumber> with_runs);

 private:
  struct Cached {
    CutEntry entry;
    std::list<InodeNumber>::iterator used;
  };
  Result<bool> is_young(InodeNumber inode);
  CutEntry& remember(InodeNumber inode, CutEntry entry);

  Kv& kv_;
  std::size_t cached_max_;
  DeadNumbers dead_;
  std::optional<InodeNumber> newest_;  // of all files with an entry
  InodeNumber trim_from_ = 0;          // no file before it is noted for trimming
  std::unordered_map<InodeNumber, Cached> cached_;
  std::list<InodeNumber> used_;  // most recently used first
};

}  // namespace mendfs::store
