// What a folder has received of a snapshot so far. It is an extended attribute of the folder, from before the first
// change until the snapshot is taken (docs/internals/disk-format.md, "A stream").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "mirror/base/records.h"

namespace mendfs::mirror {

/// Beside the note (kProgressName) stands the metaserver's time at which the receiver was last at work (presence.h).
constexpr std::string_view kPresenceName = "trusted.mendfs.present";

/// A note of 1.1.0 has the plain inode number, and its offset may lie behind a write that was given up. With the
/// complement, such a note matches no file, so the file is received from its beginning.
constexpr InodeNumber as_noted(InodeNumber written_inode) { return ~written_inode; }

struct ProgressNote {
  enum class Stage : std::uint8_t {
    Applying,
    Applied,  // the folder has all, and its snapshot is still to be taken
    Spoiled,  // no run can go on: somebody else has changed the folder, or it is being rolled back
    kMax = Spoiled,
  };
  Stage stage = Stage::Applying;
  protocol::Arrival arrival;
  std::optional<SnapshotKey> base;
  std::string base_name;  // of the snapshot that the folder was like at the beginning; empty: it was empty
  std::vector<std::string> whole;
  Position position;
  InodeNumber written_inode = 0;  // as_noted() of the file that Position::offset is of
  std::uint64_t sum = 0;          // these two as in Applier::Done
  std::int64_t top_mtime = 0;
  std::int64_t hold = 0;
  bool has_failed = false;  // the last run was not interrupted, but has given up
  template <class V>
  void fields(V& v) {
    v("stage", stage);
    v("arrival", arrival);
    v("base", base);
    v("base_name", base_name);
    v("whole", whole);
    v("position", position);
    v("written_inode", written_inode);
    v("sum", sum);
    v("top_mtime", top_mtime);
    v("hold", hold);
    v("has_failed", has_failed);
  }
};

}  // namespace mendfs::mirror
