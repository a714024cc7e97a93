// Goes through a segment of which nobody knows where its records end. Behind them may lie zeros, a torn write, or a
// table of contents.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/error.h"
#include "dataserver/store/format/segment_contents.h"
#include "dataserver/store/segment_reader.h"
#include "dataserver/store/segment_tail.h"
#include "dataserver/store/store_parts.h"
#include "env/task.h"

namespace mendfs::store {

/// Returns the table of contents at the end of the file, if there is an intact one. That takes one or two reads.
Task<Result<std::optional<ContentsReader>>> read_contents(StoreParts& parts, std::shared_ptr<File> file,
                                                          SegmentNumber number);

class SegmentWalk {
 public:
  SegmentWalk(StoreParts& parts, std::shared_ptr<File> file, Position from)
      : parts_(parts), file_(std::move(file)), number_(segment_of(from)), offset_(offset_of(from)) {}

  /// Takes the heads from the table of contents, if there is one. Damage to the records is not seen then. Requires: the
  /// walk is at the front of a segment that is durable, so that none of them is torn.
  Task<Result<bool>> use_contents();
  /// Returns the next record, or the bytes up to the next one. Nothing: that was all.
  Task<Result<std::optional<FoundRecord>>> next();

  // These are known at the end.
  std::uint64_t records_end() const { return offset_; }
  /// Returns the size of the table of contents that the walk has met behind the other records, or 0.
  std::uint64_t contents_size() const { return contents_size_; }

 private:
  Task<Result<void>> find_end();
  std::optional<FoundRecord> next_of_contents();

  StoreParts& parts_;
  std::shared_ptr<File> file_;
  SegmentNumber number_;
  std::uint64_t offset_;
  std::uint64_t file_size_ = 0;
  std::uint64_t written_end_ = 0;
  std::uint64_t contents_size_ = 0;
  std::optional<ContentsReader> contents_;
  std::optional<SegmentTail> tail_;
  std::optional<SegmentReader> reader_;
};

}  // namespace mendfs::store
