// The file of `mend checkpoint export`: the metadata as of one moment (docs/internals/disk-format.md, "An export"). It
// is written and read in pieces, so its size costs no memory. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"
#include "block/types.h"
#include "protocol/common/chained_frames.h"
#include "protocol/common/level.h"
#include "protocol/control/state_piece.h"

namespace mendfs::protocol {

constexpr std::string_view kExportMagic = "mendfs metadata export\n";

struct ExportHead {
  Level level = level_in_use();  // no record in it is newer
  ClusterId cluster = {};
  std::int64_t time = 0;    // nanoseconds since 1970
  std::uint64_t index = 0;  // of the last change in it
  std::uint64_t inode_count = 0;
  template <class V>
  void fields(V& v) {
    v("level", level);
    v("cluster", cluster);
    v("time", time);
    v("index", index);
    v("inode_count", inode_count);
  }
};

/// Each call gives the next bytes of the file: begin(), add() for each piece, end().
class ExportWriter {
 public:
  std::string begin(const ExportHead& head);
  std::string add(const StatePiece& piece);
  std::string end();

 private:
  FrameChainWriter frames_;
  Level level_ = kFirstNamedLevel;
};

struct ExportSummary {
  ExportHead head;
  std::uint64_t size = 0;
  Digest checksum{};  // the last bytes of the file, which depend on all before them
};

/// Errors say what is wrong with "it", the file: Corruption, or Refused if it is of a newer version. The first one ends
/// the reading.
class ExportReader {
 public:
  /// Takes the next bytes of the file. Returns the entries that are whole and verified by now.
  Result<StatePiece> feed(std::string_view bytes);
  /// Call it when there are no more bytes. Unless it succeeds, entries may be missing.
  Result<ExportSummary> finish() const;

 private:
  Result<void> take_body(std::string_view body, StatePiece& entries);

  FrameChainReader frames_{kExportMagic, "export"};
  std::optional<ExportHead> head_;
};

}  // namespace mendfs::protocol
