#include "protocol/control/export_file.h"

#include <fmt/core.h>

#include <cstring>
#include <iterator>
#include <utility>

#include "base/buffer.h"
#include "block/checksum.h"
#include "protocol/common/fields.h"

namespace mendfs::protocol {
namespace {

constexpr std::string_view kExportMagic = "mendfs metadata export\n";
/// A frame begins with its size and the complement of that, so a damaged size is seen before anything is read for it.
constexpr std::size_t kExportFrameHead = 2 * sizeof(std::uint32_t);
/// This is far more than a piece with the largest entry needs.
constexpr std::uint32_t kExportBodyMax = 64u << 20;

Digest chained(const Digest& before, std::string_view body) {
  return sha256(bytes_of(pack(before) + pack(sha256(bytes_of(body)))));
}

Error no_export() { return {ErrorCode::Corruption, "it is no export of mendfs, or its beginning is damaged"}; }

Error damaged_behind(std::uint64_t offset) {
  return {ErrorCode::Corruption, fmt::format("it is damaged behind byte {}", offset)};
}

}  // namespace

std::string ExportWriter::frame(const std::string& body) {
  chain_ = chained(chain_, body);
  const auto size = static_cast<std::uint32_t>(body.size());
  return pack(size) + pack(~size) + body + pack(chain_);
}

std::string ExportWriter::begin(const ExportHead& head) {
  level_ = head.level;
  return std::string(kExportMagic) + frame(pack(head, level_));
}

std::string ExportWriter::add(const StatePiece& piece) { return frame(pack(piece, level_)); }

std::string ExportWriter::end() { return frame(std::string()); }

Result<StatePiece> ExportReader::feed(std::string_view bytes) {
  pending_.append(bytes);
  std::string_view rest = pending_;
  StatePiece entries;
  const auto pass = [&](std::size_t size) {
    rest.remove_prefix(size);
    offset_ += size;
  };
  if (offset_ == 0) {
    if (!kExportMagic.starts_with(rest.substr(0, kExportMagic.size()))) return no_export();
    if (rest.size() < kExportMagic.size()) return entries;
    pass(kExportMagic.size());
  }
  while (!has_ended_ && rest.size() >= kExportFrameHead) {
    std::uint32_t sizes[2] = {};
    std::memcpy(sizes, rest.data(), kExportFrameHead);
    if (sizes[0] != ~sizes[1] || sizes[0] > kExportBodyMax) return damaged_behind(offset_);
    const std::size_t frame_size = kExportFrameHead + sizes[0] + chain_.size();
    if (rest.size() < frame_size) break;
    const std::string_view body = rest.substr(kExportFrameHead, sizes[0]);
    chain_ = chained(chain_, body);
    if (rest.substr(kExportFrameHead + body.size(), chain_.size()) != pack(chain_)) return damaged_behind(offset_);
    MENDFS_TRY_VOID(take_body(body, entries));
    pass(frame_size);
  }
  if (has_ended_ && !rest.empty())
    return Error{ErrorCode::Corruption, fmt::format("it has other bytes behind its end at byte {}", offset_)};
  pending_.erase(0, pending_.size() - rest.size());
  return entries;
}

Result<void> ExportReader::take_body(std::string_view body, StatePiece& entries) {
  if (!head_) {
    const Result<ExportHead> head = unpack<ExportHead>(body);
    const Level level = head.ok() ? head->level : take_level_mark(body);
    if (level > newest_level()) return too_new("it", level);
    if (!head.ok()) return damaged_behind(offset_);
    head_ = *head;
    return {};
  }
  has_ended_ = body.empty();
  if (has_ended_) return {};
  Result<StatePiece> piece = unpack<StatePiece>(body);
  if (!piece.ok()) return damaged_behind(offset_);
  entries.insert(entries.end(), std::make_move_iterator(piece->begin()), std::make_move_iterator(piece->end()));
  return {};
}

Result<ExportSummary> ExportReader::finish() const {
  const std::uint64_t size = offset_ + pending_.size();
  if (size == 0) return Error{ErrorCode::Corruption, "it is empty"};
  if (!has_ended_ || !head_) return Error{ErrorCode::Corruption, fmt::format("it is cut off after {} bytes", size)};
  return ExportSummary{*head_, size, chain_};
}

}  // namespace mendfs::protocol
