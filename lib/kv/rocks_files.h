// The directory of a RocksDB as a whole. A directory under the name of a store is always a whole store: what is being
// made or deleted has another name. For rocks_kv.cpp; any thread.
#pragma once

#include <rocksdb/db.h>

#include <string>

#include "base/error.h"
#include "env/kv.h"

namespace mendfs {

/// An empty one.
Result<void> make_store(const std::string& path, rocksdb::Options options);
/// Fine if there is none. Busy: it is open.
Result<void> destroy_store(const std::string& path);
/// What a crash has left of an earlier store of that name.
void remove_remains(const std::string& path);
/// Requires: there is none at `to`.
Result<void> rename_store(const std::string& from, const std::string& to);
/// What is only in memory stays there. `room`: the free space that a copy which shares nothing must leave.
Result<void> copy_store(rocksdb::DB& db, const std::string& path, Sharing sharing, std::uint64_t room);

}  // namespace mendfs
