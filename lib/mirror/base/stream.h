// Turns records into the bytes of a stream, and back. Pure.
#pragma once

#include <deque>
#include <string>
#include <string_view>

#include "base/error.h"
#include "mirror/base/records.h"
#include "protocol/common/chained_frames.h"

namespace mendfs::mirror {

constexpr std::string_view kStreamMagic = "mendfs stream\n";

class StreamWriter {
 public:
  void add(const Record& record);
  std::size_t waiting_size() const { return body_.size(); }
  /// Returns the next bytes of the stream, with all records so far.
  std::string take();
  /// Returns its last bytes.
  std::string end();

 private:
  protocol::FrameChainWriter frames_;
  std::string body_;
  bool has_begun_ = false;
};

/// Errors are Corruption, or Refused for a stream of a newer version. The first one ends the reading.
class StreamReader {
 public:
  /// Takes the next bytes. Adds the records that are whole and verified by now. Their names, paths and sizes are valid,
  /// and they stand in an order that records.h allows.
  Result<void> feed(std::string_view bytes, std::deque<Record>& records);
  /// Call it when there are no more bytes.
  Result<void> finish() const;

 private:
  Result<void> take_body(std::string_view body, std::deque<Record>& records);
  bool follow(const Record& record);
  bool follow_piece(std::uint64_t offset, std::uint64_t size);

  protocol::FrameChainReader frames_{kStreamMagic, "stream"};
  enum class Stage { Outside, BeforeTop, InFolder, InEntry, AfterTop } stage_ = Stage::Outside;
  bool is_check_ = false;
  std::size_t depth_ = 0;
  std::uint64_t offset_ = 0;  // in the entry, behind its last piece
  std::uint64_t size_ = 0;
};

/// Whether a directory can have an entry of this name.
bool is_entry_name(std::string_view name);
/// These belong to one filesystem, and do not travel.
bool is_local_xattr(std::string_view name);

}  // namespace mendfs::mirror
