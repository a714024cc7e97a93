// Reads a snapshot: of each inode and name the first record that was saved from that snapshot on, or else the present
// one. StaleHandle: the snapshot is deleted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/namespace/records/snapshot_records.h"
#include "metaserver/namespace/records/state.h"
#include "metaserver/namespace/tables/dentries.h"
#include "metaserver/namespace/tables/snapshot_numbers.h"
#include "protocol/meta/meta.h"

namespace mendfs::metaserver {

/// An inode as a snapshot has it.
struct SeenInode {
  /// Its attributes are those for mounts. Of the rest, only `parent`, the counts of extended attributes and the fields
  /// that never change are valid.
  InodeRecord record;
  std::vector<NamedValue> xattrs;
  InodeNumber origin = 0;  // the number that it had
  InodeNumber holder = 0;  // the inode that has the bytes of a file now
  bool was_open = false;   // for writing
};

/// A page of a directory. One of a snapshot may be empty before the end, if many names were made since.
struct NamesRead : protocol::ReadDirectoryReply {
  std::uint64_t next = 0;  // the cookie to go on with
};

class SnapshotView {
 public:
  /// Opens a view at an inode number within a snapshot. Requires: the number is not that of a ".snap" itself.
  static Result<SnapshotView> at(State& state, InodeNumber number);
  /// Opens a view at a directory, as its own ".snap" shows it. Requires: the snapshot is shown, and has the directory.
  static Result<SnapshotView> into(State& state, const SnapshotRecord& snapshot, InodeNumber directory);

  // These read the inode at which the view stands.
  Result<SeenInode> inode() const { return see(place_.origin, place_.depth); }
  /// A lookup of ".." fails with StaleHandle at SnapshotNumbers::kDepthMax. At depth 0 it fails with NotFound, since
  /// the parent is the ".snap" of origin().
  Result<protocol::Attributes> lookup(const std::string& name) const;
  Result<NamesRead> read_directory(std::uint64_t cookie, std::uint32_t count_max) const;
  InodeNumber origin() const { return place_.origin; }
  bool is_top() const { return place_.depth == 0; }

 private:
  SnapshotView(State& state, SnapshotNumbers numbers, SnapshotId id, SnapshotNumbers::Parts place)
      : state_(&state), numbers_(std::move(numbers)), id_(id), place_(place) {}

  Result<SeenInode> see(InodeNumber origin, std::uint64_t depth) const;
  Result<void> find_bytes(SeenInode& seen, const std::optional<InodeRecord>& present) const;
  Result<SeenInode> directory() const;
  /// Adds the names with a hash above `after`, up to the hash that it returns. It looks at about `count_max` of each
  /// kind.
  Result<std::uint64_t> add_names(std::uint64_t after, std::uint32_t count_max,
                                  std::vector<DirectoryPage::Entry>& names) const;

  State* state_;
  SnapshotNumbers numbers_;
  SnapshotId id_;
  SnapshotNumbers::Parts place_;
};

}  // namespace mendfs::metaserver
