#include "dataserver/store/format/segment_contents.h"

#include <algorithm>
#include <cstring>

#include "block/checksum.h"

namespace mendfs::store {
namespace {

/// A segment of smaller records is read nearly as fast as its index is built.
constexpr std::uint64_t kContentsInSegment = 32;
constexpr std::size_t kContentsSizeMax = 4U << 20;
constexpr std::uint32_t kTrailerMagic = 0x636f544d;  // "MToc"
// These are offsets in a record's prefix.
constexpr std::size_t kTypeOffset = 12;
constexpr std::size_t kSizesOffset = 24;

using RowSizes = std::array<std::uint32_t, 3>;  // of the meta, the digests and the data

struct Trailer {
  std::uint64_t checksum;
  std::uint32_t record_size;
  std::uint32_t magic;
};
static_assert(sizeof(Trailer) == kTrailerSize);

Trailer trailer_of(ByteView tail) {
  Trailer trailer{};
  std::memcpy(&trailer, tail.last(kTrailerSize).data(), kTrailerSize);
  return trailer;
}

/// A user's file may hold a copy of a segment, and its bytes may be the last of one.
std::uint64_t rows_checksum(ByteView rows, const Generation& generation, Position position) {
  return checksum64(rows, checksum64(bytes_of(pack(generation, kFirstNamedLevel)), position));
}

void put_changes(std::string& out, std::string& last, std::string_view now) {
  last.resize(now.size());
  for (std::size_t at = 0; at < now.size();) {
    const auto pass = [&](bool equal) {
      const std::size_t begin = at;
      while (at < now.size() && at - begin < UINT8_MAX && (now[at] == last[at]) == equal) ++at;
      out.push_back(static_cast<char>(at - begin));
      return now.substr(begin, at - begin);
    };
    pass(true);
    out += pass(false);
  }
  last = now;
}

}  // namespace

void ContentsWriter::add(std::string_view head) {
  if (rows_.size() > kContentsSizeMax) return;
  ContentsRow& last = last_.at(static_cast<unsigned char>(head[kTypeOffset]));
  rows_.push_back(head[kTypeOffset]);
  put_changes(rows_, last.sizes, head.substr(kSizesOffset, sizeof(RowSizes)));
  put_changes(rows_, last.meta, head.substr(kPrefixSize));
}

std::optional<std::string> ContentsWriter::encode(const Generation& generation, Position end) const {
  const std::size_t rows_size = (rows_.size() + kRecordAlignment - 1) / kRecordAlignment * kRecordAlignment;
  const std::size_t size = kPrefixSize + rows_size + kTrailerSize;
  if (size > std::min<std::uint64_t>(kContentsSizeMax, offset_of(end) / kContentsInSegment)) return std::nullopt;
  std::string record = encode_head(RecordType::Contents, end, {}, {}, static_cast<std::uint32_t>(size - kPrefixSize));
  record += rows_;
  record.resize(size - kTrailerSize);
  const Trailer trailer{rows_checksum(bytes_of(record).subspan(kPrefixSize), generation, end),
                        static_cast<std::uint32_t>(size), kTrailerMagic};
  record += text_of(std::as_bytes(std::span(&trailer, 1)));
  return record;
}

std::size_t ContentsReader::size_by_trailer(ByteView tail) {
  if (tail.size() < kTrailerSize) return 0;
  const Trailer trailer = trailer_of(tail);
  const bool fits = trailer.record_size >= kPrefixSize + kTrailerSize && trailer.record_size <= kContentsSizeMax;
  return trailer.magic == kTrailerMagic && fits ? trailer.record_size : 0;
}

std::optional<ContentsReader> ContentsReader::open(Buffer record, const Generation& generation, Position position) {
  if (record.empty() || size_by_trailer(record) != record.size()) return std::nullopt;
  // If the prefix was torn, a void covers the table, and perhaps records that it names.
  const auto data_size = static_cast<std::uint32_t>(record.size() - kPrefixSize);
  if (!text_of(record.view()).starts_with(encode_head(RecordType::Contents, position, {}, {}, data_size)))
    return std::nullopt;
  const std::uint64_t checksum = trailer_of(record).checksum;
  record = record.slice(kPrefixSize, record.size() - kPrefixSize - kTrailerSize);
  if (rows_checksum(record.view(), generation, position) != checksum) return std::nullopt;
  ContentsReader reader(std::move(record), position_of(segment_of(position), 0));
  ContentsReader trial = reader;
  while (trial.next()) continue;
  if (trial.end_ != position) return std::nullopt;
  return reader;
}

bool ContentsReader::next() {
  if (taken_ == rows_.size()) return false;
  const auto type = std::to_integer<std::size_t>(rows_.data()[taken_++]);
  if (type == 0 || type >= last_.size()) return false;
  ContentsRow& row = last_[type];
  RowSizes sizes{};
  if (!take_changes(row.sizes, sizeof sizes)) return false;
  std::memcpy(sizes.data(), row.sizes.data(), sizeof sizes);
  if (sizes[0] > kMetaSizeMax || !take_changes(row.meta, sizes[0])) return false;
  prefix_ = {0, static_cast<RecordType>(type), end_, sizes[0], sizes[1], sizes[2], 0};
  end_ += prefix_.record_size();
  return true;
}

Buffer ContentsReader::head() const {
  const std::string head = std::string(kPrefixSize, '\0') + last_[static_cast<std::size_t>(prefix_.type)].meta;
  return Buffer::copy_of(bytes_of(head));
}

bool ContentsReader::take_changes(std::string& bytes, std::size_t size) {
  bytes.resize(size);
  for (std::size_t at = 0; at < size;) {
    if (rows_.size() - taken_ < 2) return false;
    at += std::to_integer<std::size_t>(rows_.data()[taken_++]);
    const auto count = std::to_integer<std::size_t>(rows_.data()[taken_++]);
    if (at + count > size || count > rows_.size() - taken_) return false;
    std::memcpy(bytes.data() + at, rows_.data() + taken_, count);
    at += count;
    taken_ += count;
  }
  return true;
}

}  // namespace mendfs::store
