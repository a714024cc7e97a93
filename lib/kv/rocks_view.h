// Reading a RocksDB, as it is or as it was. For rocks_kv.cpp.
#pragma once

#include <rocksdb/db.h>

#include <functional>
#include <string_view>

#include "base/error.h"
#include "env/kv.h"

namespace mendfs {

inline rocksdb::Slice slice(std::string_view text) { return {text.data(), text.size()}; }
inline std::string_view view(const rocksdb::Slice& text) { return {text.data(), text.size()}; }

/// Whether a disk or a quota is full.
bool has_no_space(const rocksdb::Status& status);
/// `what` was tried.
Error error_from(const rocksdb::Status& status, std::string_view what);
/// Use it in place of DB::NewIterator().
std::unique_ptr<rocksdb::Iterator> iterate(rocksdb::DB& db, rocksdb::ReadOptions options);

/// See Kv::scan().
Result<void> scan_store(rocksdb::DB& db, rocksdb::ReadOptions options, std::string_view begin, std::string_view end,
                        const std::function<bool(std::string_view key, std::string_view value)>& visit);

class RocksView final : public KvView {
 public:
  explicit RocksView(rocksdb::DB& db) : db_(db), snapshot_(db.GetSnapshot()) {}
  RocksView(const RocksView&) = delete;
  ~RocksView() override { db_.ReleaseSnapshot(snapshot_); }

  Result<void> scan(std::string_view begin, std::string_view end,
                    const std::function<bool(std::string_view key, std::string_view value)>& visit) override;

 private:
  rocksdb::DB& db_;
  const rocksdb::Snapshot* snapshot_;
};

}  // namespace mendfs
