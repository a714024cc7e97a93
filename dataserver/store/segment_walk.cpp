#include "dataserver/store/segment_walk.h"

#include <algorithm>

#include "dataserver/store/segment_bytes.h"

namespace mendfs::store {
namespace {

/// This is enough for a segment of large records.
constexpr std::uint64_t kContentsReadSize = 8U << 10;

}  // namespace

Task<Result<std::optional<ContentsReader>>> read_contents(StoreParts& parts, std::shared_ptr<File> file,
                                                          SegmentNumber number) {
  std::optional<ContentsReader> contents;
  MENDFS_CO_TRY(const std::uint64_t file_size, file->size());
  if (file_size < kTrailerSize) co_return contents;
  const std::uint64_t first_size = std::min(file_size, kContentsReadSize);
  Extent last{file, file_size - first_size, first_size, Reading::Passing};
  MENDFS_CO_TRY(Buffer tail, co_await read_segment(parts, std::move(last)));
  const std::size_t size = ContentsReader::size_by_trailer(tail);
  if (size == 0 || size > file_size) co_return contents;
  if (size > tail.size()) {
    Extent whole{file, file_size - size, size, Reading::Passing};
    MENDFS_CO_TRY(tail, co_await read_segment(parts, std::move(whole)));
  }
  if (size > tail.size()) co_return contents;
  const Position position = position_of(number, static_cast<std::uint32_t>(file_size - size));
  co_return ContentsReader::open(tail.slice(tail.size() - size, size), parts.superblock.generation, position);
}

Task<Result<bool>> SegmentWalk::use_contents() {
  MENDFS_CO_TRY(contents_, co_await read_contents(parts_, file_, number_));
  co_return contents_.has_value();
}

Task<Result<void>> SegmentWalk::find_end() {
  MENDFS_CO_TRY(file_size_, file_->size());
  tail_.emplace(parts_, file_, number_, file_size_);
  MENDFS_CO_TRY(written_end_, co_await tail_->written_end());
  reader_.emplace(parts_, file_, number_, written_end_);
  co_return Result<void>{};
}

std::optional<FoundRecord> SegmentWalk::next_of_contents() {
  if (!contents_->next()) return std::nullopt;
  const RecordPrefix& prefix = contents_->prefix();
  offset_ += prefix.record_size();
  return FoundRecord{prefix.position, prefix.record_size(), true, false, prefix, contents_->head()};
}

Task<Result<std::optional<FoundRecord>>> SegmentWalk::next() {
  if (contents_) co_return next_of_contents();
  if (!reader_) MENDFS_CO_TRY_VOID(co_await find_end());
  MENDFS_CO_TRY(std::optional<FoundRecord> record, co_await reader_->at(offset_));
  if (record && !record->intact && offset_ + record->size >= written_end_) {
    MENDFS_CO_TRY(FoundRecord last, co_await tail_->last_record(offset_));
    if (last.intact) record = std::move(last);
  }
  if (record && record->intact && record->prefix.type == RecordType::Contents) {
    contents_size_ = record->size;
    record.reset();
  }
  offset_ = record ? offset_ + record->size : std::min(offset_, file_size_);
  co_return record;
}

}  // namespace mendfs::store
