#include "protocol/control/export_file.h"

#include <iterator>
#include <utility>

#include "protocol/common/fields.h"

namespace mendfs::protocol {

std::string ExportWriter::begin(const ExportHead& head) {
  level_ = head.level;
  return std::string(kExportMagic) + frames_.frame(pack(head, level_));
}

std::string ExportWriter::add(const StatePiece& piece) { return frames_.frame(pack(piece, level_)); }

std::string ExportWriter::end() { return frames_.frame({}); }

Result<StatePiece> ExportReader::feed(std::string_view bytes) {
  StatePiece entries;
  MENDFS_TRY_VOID(frames_.feed(bytes, [&](std::string_view body) { return take_body(body, entries); }));
  return entries;
}

Result<void> ExportReader::take_body(std::string_view body, StatePiece& entries) {
  if (!head_) {
    const Result<ExportHead> head = unpack<ExportHead>(body);
    const Level level = head.ok() ? head->level : take_level_mark(body);
    if (level > newest_level()) return too_new("it", level);
    if (!head.ok()) return frames_.damaged();
    head_ = *head;
    return {};
  }
  Result<StatePiece> piece = unpack<StatePiece>(body);
  if (!piece.ok()) return frames_.damaged();
  entries.insert(entries.end(), std::make_move_iterator(piece->begin()), std::make_move_iterator(piece->end()));
  return {};
}

Result<ExportSummary> ExportReader::finish() const {
  MENDFS_TRY_VOID(frames_.finish());
  if (!head_) return frames_.damaged();
  return ExportSummary{*head_, frames_.size(), frames_.checksum()};
}

}  // namespace mendfs::protocol
