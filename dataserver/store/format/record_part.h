// A part of a stored run: where it is within its record, and reading it. Of a long record only its head and what
// belongs to the part is read.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/buffer.h"
#include "dataserver/store/format/record_format.h"
#include "dataserver/store/format/stored_run.h"
#include "env/disk.h"

namespace mendfs::store {

/// Bytes [begin, end) of a record.
struct RecordBytes {
  std::size_t begin = 0;
  std::size_t end = 0;

  std::size_t size() const { return end - begin; }
};

struct PartOffsets {
  RecordBytes head;
  RecordBytes digests;
  RecordBytes data;
  /// What is read to have these three: those that are close to one another at once, with what lies between them.
  std::vector<RecordBytes> reads;

  /// How much is read.
  std::size_t size() const;
};

PartOffsets part_offsets(const StoredRun& run);

/// How parts that are read together are best read.
Reading reading_of(std::span<const PartOffsets> parts);

/// What is to be read of a part of the record at `record`.
void add_extents(const std::shared_ptr<File>& file, Position record, const PartOffsets& offsets, Reading how,
                 std::vector<Extent>& extents);

/// What was read of it: views of the buffers that were taken.
struct PartBytes {
  ByteView head;
  ByteView digests;
  Buffer data;
};

/// Takes from `next` what add_extents() asked for; nothing when the file ends before.
std::optional<PartBytes> take_part(const PartOffsets& offsets, std::vector<Buffer>::const_iterator& next);

}  // namespace mendfs::store
