#include "dataserver/store/format/record_part.h"

#include <algorithm>

namespace mendfs::store {
namespace {

/// Parts of so many bytes of data are read in order, as a rule: what is around them is of no use, nor are they soon
/// read again.
constexpr std::size_t kLargePart = 128u << 10;
/// What lies between two pieces is read with them up to so many bytes, as one more read costs more.
constexpr std::size_t kGapMax = 8u << 10;
constexpr std::size_t kGapOfLargeMax = 64u << 10;

bool is_large(const PartOffsets& offsets) { return offsets.data.size() >= kLargePart; }

}  // namespace

std::size_t PartOffsets::size() const {
  std::size_t sum = 0;
  for (const RecordBytes& read : reads) sum += read.size();
  return sum;
}

PartOffsets part_offsets(const StoredRun& run) {
  const RunOffsets record = run_offsets(run);
  PartOffsets offsets;
  offsets.head = {0, record.digests_offset};
  offsets.reads.push_back(offsets.head);
  if (run.kind != RunKind::Data) return offsets;

  const std::size_t digests_begin = record.digests_offset + run.skip * sizeof(Digest);
  offsets.digests = {digests_begin, digests_begin + run.count * sizeof(Digest)};
  const std::size_t data_begin = record.data_offset + std::size_t{run.skip} * run.block_size();
  offsets.data = {data_begin, data_begin + std::size_t{run.count - 1} * run.block_size() + run.own_last_size()};
  const std::size_t gap_max = is_large(offsets) ? kGapOfLargeMax : kGapMax;
  for (const RecordBytes& piece : {offsets.digests, offsets.data}) {
    if (piece.begin - offsets.reads.back().end <= gap_max)
      offsets.reads.back().end = piece.end;
    else
      offsets.reads.push_back(piece);
  }
  return offsets;
}

Reading reading_of(std::span<const PartOffsets> parts) {
  // The small ones beside a large one are the end of the record before it, or the beginning of the next.
  return std::any_of(parts.begin(), parts.end(), is_large) ? Reading::Passing : Reading::Around;
}

void add_extents(const std::shared_ptr<File>& file, Position record, const PartOffsets& offsets, Reading how,
                 std::vector<Extent>& extents) {
  for (const RecordBytes& read : offsets.reads)
    extents.push_back({file, offset_of(record) + read.begin, read.size(), how});
}

std::optional<PartBytes> take_part(const PartOffsets& offsets, std::vector<Buffer>::const_iterator& next) {
  const auto buffers = next;
  bool is_whole = true;
  for (const RecordBytes& read : offsets.reads) is_whole = (next++)->size() == read.size() && is_whole;
  if (!is_whole) return std::nullopt;
  const auto taken = [&](const RecordBytes& piece) {
    std::size_t i = 0;
    while (offsets.reads[i].end < piece.end) ++i;
    return buffers[static_cast<std::ptrdiff_t>(i)].slice(piece.begin - offsets.reads[i].begin, piece.size());
  };
  return PartBytes{taken(offsets.head).view(), taken(offsets.digests).view(), taken(offsets.data)};
}

}  // namespace mendfs::store
