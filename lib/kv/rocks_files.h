// The directory of a RocksDB as a whole. A directory under the name of a store is always a whole store: what is being
// made or deleted has another name. For rocks_kv.cpp; any thread.
#pragma once

#include <rocksdb/db.h>

#include <string>

#include "base/error.h"
#include "env/kv.h"

namespace mendfs {

/// Makes an empty store.
Result<void> make_store(const std::string& path, rocksdb::Options options);
/// Succeeds if there is no such store. Fails with Busy if the store is open.
Result<void> destroy_store(const std::string& path);
/// Removes what a crash has left of an earlier store of that name.
void remove_remains(const std::string& path);
/// Requires: there is no store at `to`.
Result<void> rename_store(const std::string& from, const std::string& to);
/// What is only in memory is not copied. A copy that shares nothing must leave `room` bytes free.
Result<void> copy_store(rocksdb::DB& db, const std::string& path, Sharing sharing, std::uint64_t room);

}  // namespace mendfs
