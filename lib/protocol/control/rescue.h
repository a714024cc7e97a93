// Rescue copies: the metadata on dataservers, for the day when all metaservers have lost their disks
// (docs/decisions/0039-rescue-copies.md). A copy is an export and the log behind it. The leader writes them, and a
// blank metaserver reads them. Else as control.h.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "block/types.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {

/// Names a change for ever. Its index alone does not: after a restore, other changes get the same indexes.
struct ChangeMark {
  std::uint64_t epoch = 0;
  Uuid start = {};  // of the leader of that epoch
  std::uint64_t index = 0;
  std::int64_t time = 0;  // nanoseconds since 1970

  /// Later changes have a higher one, whatever the clocks said.
  std::pair<std::uint64_t, std::uint64_t> rank() const { return {epoch, index}; }
  template <class V>
  void fields(V& v) {
    v("epoch", epoch);
    v("start", start);
    v("index", index);
    v("time", time);
  }
};

/// A piece of a copy's log. The first one has no entries, and ends where the export does.
struct RescueBatch {
  std::uint64_t copy = 0;
  std::int64_t export_time = 0;
  ChangeMark end = {};
  std::vector<std::string> entries = {};  // packed as the metaserver's log has them; the last one is `end`

  /// The index before its first entry.
  std::uint64_t follows() const { return end.index - entries.size(); }
  template <class V>
  void fields(V& v) {
    v("copy", copy);
    v("export_time", export_time);
    v("end", end);
    v("entries", entries);
  }
};

struct RescueCopy {
  std::uint64_t id = 0;   // random
  bool is_whole = false;  // all of its export has come, and is on the device
  bool is_damaged = false;
  std::int64_t export_time = 0;
  ChangeMark end = {};
  std::uint64_t export_size = 0;
  std::uint64_t log_size = 0;
  template <class V>
  void fields(V& v) {
    v("id", id);
    v("is_whole", is_whole);
    v("is_damaged", is_damaged);
    v("export_time", export_time);
    v("end", end);
    v("export_size", export_size);
    v("log_size", log_size);
  }
};

/// All that a dataserver has, after the request.
struct RescueCopies {
  ClusterId cluster = {};  // zero: it belongs to none
  std::vector<RescueCopy> copies = {};
  template <class V>
  void fields(V& v) {
    v("cluster", cluster);
    v("copies", copies);
  }
};

/// Changes nothing, and wakes no disk.
struct ListRescueRequest {
  static constexpr const char* kMethod = "node.rescue_list";
  using Reply = RescueCopies;
  template <class V>
  void fields(V& /*v*/) {}
};

/// Answered when the batch survives a power cut. One without entries begins a copy.
struct AppendRescueRequest {
  static constexpr const char* kMethod = "node.rescue_append";
  using Reply = RescueCopies;
  Uuid start = {};  // of the caller
  RescueBatch batch = {};
  template <class V>
  void fields(V& v) {
    v("start", start);
    v("batch", batch);
  }
};

/// The next bytes of a copy's export. With the last ones, the copy is whole.
struct FillRescueRequest {
  static constexpr const char* kMethod = "node.rescue_fill";
  using Reply = RescueCopies;
  Uuid start = {};
  std::uint64_t copy = 0;
  std::uint64_t offset = 0;
  std::string bytes = {};
  template <class V>
  void fields(V& v) {
    v("start", start);
    v("copy", copy);
    v("offset", offset);
    v("bytes", bytes);
  }
};

struct DropRescueRequest {
  static constexpr const char* kMethod = "node.rescue_drop";
  using Reply = RescueCopies;
  Uuid start = {};
  std::uint64_t copy = 0;
  template <class V>
  void fields(V& v) {
    v("start", start);
    v("copy", copy);
  }
};

struct ReadRescueReply {
  std::string bytes = {};  // as they are on the disk, unchecked; none at the end of the file
  template <class V>
  void fields(V& v) {
    v("bytes", bytes);
  }
};
struct ReadRescueRequest {
  static constexpr const char* kMethod = "node.rescue_read";
  using Reply = ReadRescueReply;
  std::uint64_t copy = 0;
  bool of_log = false;  // else of the export
  std::uint64_t offset = 0;
  template <class V>
  void fields(V& v) {
    v("copy", copy);
    v("of_log", of_log);
    v("offset", offset);
  }
};

}  // namespace mendfs::protocol
