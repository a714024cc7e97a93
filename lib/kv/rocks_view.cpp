#include "kv/rocks_view.h"

#include <fmt/core.h>

#include <cerrno>
#include <cstring>
#include <memory>

namespace mendfs {

/// Of a quota that is used up RocksDB keeps the text alone.
bool has_no_space(const rocksdb::Status& status) {
  return status.IsNoSpace() || status.ToString().find(std::strerror(EDQUOT)) != std::string::npos;
}

Error error_from(const rocksdb::Status& status, std::string_view what) {
  ErrorCode code = ErrorCode::Io;
  if (status.IsCorruption()) code = ErrorCode::Corruption;
  if (has_no_space(status)) code = ErrorCode::NoSpace;
  return {code, fmt::format("{}: {}", what, status.ToString())};
}

std::unique_ptr<rocksdb::Iterator> iterate(rocksdb::DB& db, rocksdb::ReadOptions options) {
  // There are none. While RocksDB 7.8 looks for them, it drops an error at the start of a table, and with it the rest
  // of that level (table/merging_iterator.cc).
  options.ignore_range_deletions = true;
  return std::unique_ptr<rocksdb::Iterator>(db.NewIterator(options));
}

Result<void> scan_store(rocksdb::DB& db, rocksdb::ReadOptions options, std::string_view begin, std::string_view end,
                        const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  const rocksdb::Slice upper_bound = slice(end);
  if (!end.empty()) options.iterate_upper_bound = &upper_bound;
  const std::unique_ptr<rocksdb::Iterator> iterator = iterate(db, options);
  for (iterator->Seek(slice(begin)); iterator->Valid(); iterator->Next())
    if (!visit(view(iterator->key()), view(iterator->value()))) break;
  // At a damaged block an iterator just ends.
  if (iterator->status().ok()) return {};
  if (iterator->status().IsIncomplete() && options.read_tier == rocksdb::kBlockCacheTier) return not_in_memory();
  return error_from(iterator->status(), "reading the key-value store");
}

Result<void> RocksView::scan(std::string_view begin, std::string_view end,
                             const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot_;
  options.fill_cache = false;
  return scan_store(db_, options, begin, end, visit);
}

}  // namespace mendfs
