// Who has the blocks that an event is about. A dataserver knows them only by a data number, on which a file, its
// snapshots, its versions and its clones may all lie, and each of those may have written other bytes over them. So this
// walks the tree, then the snapshots and the trash, and asks a holder where layers leave a doubt. For people. Loop
// thread only.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/mutex.h"
#include "metaserver/cluster/leading.h"
#include "metaserver/namespace/tree_walk.h"

namespace mendfs::metaserver {

/// Returns the path that an entry of the trash had.
std::string former_path(Namespace& names, const TrashRecord& entry);

class BlockPaths {
 public:
  explicit BlockPaths(Leading& leading) : leading_(leading), turn_(leading.loop) {}

  /// Blocks that follow each other in a column.
  struct Place {
    InodeNumber number = 0;
    BlockIndex first = 0;
    std::uint64_t count = 0;
    auto operator<=>(const Place&) const = default;
  };
  enum class KeptIn {
    File,
    Snapshot,
    Trash,
    Past,  // the file has had them, and nobody was found who still has
  };
  struct Owner {
    KeptIn kept_in = KeptIn::File;
    std::string path;
    protocol::Attributes file;
  };
  /// Returns an owner for each place, if any is found within a few seconds. A file goes before a snapshot, and that
  /// before the trash.
  Task<std::vector<std::optional<Owner>>> find(std::vector<Place> places);

 private:
  /// Maps a data number to the files that lie on it, or have it as their inode number.
  using Candidates = std::map<InodeNumber, std::vector<Owner>>;
  struct Known {
    std::optional<Owner> owner;
    Time since{};
  };

  bool still_holds(const Known& known);
  Task<void> search(std::set<Place> wanted);
  Task<void> search_tree(TreeWalk walk, KeptIn kept_in, Candidates* candidates, Time end);
  Task<void> search_snapshots(Candidates* candidates, Time end);
  Task<void> search_trash(Candidates* candidates, Time end);
  /// Takes the places that a candidate has out of `wanted`.
  Task<void> choose(Candidates candidates, std::set<Place>* wanted, Time end);
  /// Also returns true if no holder answers, since a needless warning is better than a missing one.
  Task<bool> has(protocol::Attributes file, Place place, Time deadline);

  Leading& leading_;
  std::map<Place, Known> known_;
  Mutex turn_;  // one search at a time
};

const char* name_of(BlockPaths::KeptIn kept_in);

}  // namespace mendfs::metaserver
