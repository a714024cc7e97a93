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

constexpr std::string_view kProgressName = "trusted.mendfs.receiving";

/// Beside it stands the metaserver's time at which the receiver was last at work (presence.h).
constexpr std::string_view kPresenceName = "trusted.mendfs.present";

struct ProgressNote {
  enum class Stage : std::uint8_t {
    Applying,
    Applied,  // the folder has all, and its snapshot is still to be taken
    Spoiled,  // somebody else has changed the folder meanwhile
    kMax = Spoiled,
  };
  Stage stage = Stage::Applying;
  protocol::Arrival arrival;
  std::optional<SnapshotKey> base;
  std::string base_name;  // of the snapshot that the folder was like at the beginning; empty: it was empty
  std::vector<std::string> whole;
  Position position;
  InodeNumber written_inode = 0;  // the file that Position::offset is of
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
