// The table of contents of a closed segment: the heads of all its records, in one record behind them. An index is built
// from these without reading the segments. It repeats what is there, so it may be missing, and it does not count for
// the segment's size. Pure.
//
// The record has no meta. Its data is a row for each head, zeros up to a multiple of 8, and a trailer by which it is
// found from the end of the file. A row is the type, then the three sizes of the prefix, then the meta. Sizes and meta
// are stored as changes to those of the last row of that type: a count of equal bytes, a count of others, these bytes,
// and so on. The trailer is a checksum, the size of the record, and the magic "MToc".
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/buffer.h"
#include "dataserver/store/format/record_format.h"

namespace mendfs::store {

constexpr std::size_t kTrailerSize = 16;

/// A row is stored as its difference to the last row of its type, which this holds.
struct ContentsRow {
  std::string sizes;
  std::string meta;
};
using LastRows = std::array<ContentsRow, static_cast<std::size_t>(RecordType::Contents)>;

class ContentsWriter {
 public:
  /// Takes prefix and meta of the next record.
  void add(std::string_view head);
  /// Returns the record that follows the last one at `end`, or nothing if it would be a large part of the segment.
  std::optional<std::string> encode(const Generation& generation, Position end) const;

 private:
  std::string rows_;
  LastRows last_;
};

class ContentsReader {
 public:
  /// Returns the size of the record that `tail` would be the end of, or 0. Nothing is checked yet.
  static std::size_t size_by_trailer(ByteView tail);
  /// Returns nothing unless `record` is the intact table of contents that this store wrote at `position`.
  static std::optional<ContentsReader> open(Buffer record, const Generation& generation, Position position);

  /// Returns false at the end. The checksums in the prefix are zero.
  bool next();
  const RecordPrefix& prefix() const { return prefix_; }
  /// For decode_meta(): only its meta is set.
  Buffer head() const;

 private:
  ContentsReader(Buffer rows, Position begin) : rows_(std::move(rows)), end_(begin) {}
  bool take_changes(std::string& bytes, std::size_t size);

  Buffer rows_;
  std::size_t taken_ = 0;
  Position end_;  // of the record that was read last
  RecordPrefix prefix_;
  LastRows last_;
};

}  // namespace mendfs::store
