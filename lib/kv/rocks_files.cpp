#include "kv/rocks_files.h"

#include <fmt/core.h>
#include <rocksdb/convenience.h>
#include <rocksdb/env.h>
#include <rocksdb/utilities/checkpoint.h>

#include <filesystem>
#include <limits>
#include <memory>
#include <vector>

#include "env/posix/disk/free_space.h"
#include "kv/rocks_view.h"

namespace mendfs {
namespace {

constexpr const char* kBeingMade = ".new";
constexpr const char* kBeingDeleted = ".gone";
constexpr std::size_t kCopiedAtOnce = 1u << 20;

rocksdb::Status sync_directory(const std::string& path) {
  std::unique_ptr<rocksdb::Directory> directory;
  const rocksdb::Status opened = rocksdb::Env::Default()->NewDirectory(path, &directory);
  return opened.ok() ? directory->Fsync() : opened;
}

Result<void> remove_directory(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error) return error_from_errno(error.value(), "deleting " + path);
  return {};
}

/// Copies by read and write, because a copy that the kernel makes may share its blocks with the original.
rocksdb::Status write_copy(const std::string& from, const std::string& to) {
  rocksdb::Env& env = *rocksdb::Env::Default();
  rocksdb::EnvOptions options;
  options.bytes_per_sync = kCopiedAtOnce;  // the log's syncs never wait for much of it
  std::unique_ptr<rocksdb::SequentialFile> source;
  std::unique_ptr<rocksdb::WritableFile> target;
  rocksdb::Status status = env.NewSequentialFile(from, &source, options);
  if (status.ok()) status = env.NewWritableFile(to, &target, options);
  std::string buffer(kCopiedAtOnce, '\0');
  for (std::uint64_t offset = 0; status.ok();) {
    rocksdb::Slice piece;
    status = source->Read(buffer.size(), &piece, buffer.data());
    if (!status.ok() || piece.empty()) break;
    status = target->Append(piece);
    if (status.ok()) status = target->RangeSync(offset, piece.size());
    offset += piece.size();
  }
  if (status.ok()) status = target->Fsync();
  return status.ok() ? target->Close() : status;
}

/// Replaces the hard links to tables with copies. RocksDB has already copied all other files.
rocksdb::Status unshare_tables(const std::string& path, const rocksdb::Options& options) {
  rocksdb::Env& env = *rocksdb::Env::Default();
  std::vector<std::string> names;
  rocksdb::Status status = env.GetChildren(path, &names);
  for (const std::string& name : names) {
    if (!status.ok() || !name.ends_with(".sst")) continue;
    const std::string table = fmt::format("{}/{}", path, name);
    status = write_copy(table, table + kBeingMade);
    if (status.ok()) status = env.RenameFile(table + kBeingMade, table);
    // A damaged copy must not take the place of a good one.
    if (status.ok()) status = rocksdb::VerifySstFileChecksum(options, rocksdb::EnvOptions(), table);
  }
  return status.ok() ? sync_directory(path) : status;
}

Result<void> check_room(rocksdb::DB& db, std::uint64_t room) {
  std::uint64_t size = 0;
  const Result<FreeSpace> space = free_space(db.GetName());
  if (!db.GetIntProperty(rocksdb::DB::Properties::kTotalSstFilesSize, &size) || !space) return {};
  // Compaction needs as much again.
  const std::uint64_t needed = 2 * size + room;
  if (space->free_bytes > needed) return {};
  return Error{ErrorCode::NoSpace, fmt::format("a copy of {} needs {} MiB of free space, and there are {}",
                                               db.GetName(), needed >> 20, space->free_bytes >> 20)};
}

}  // namespace

Result<void> rename_store(const std::string& from, const std::string& to) {
  rocksdb::Status status = rocksdb::Env::Default()->RenameFile(from, to);
  if (status.ok()) status = sync_directory(to.substr(0, to.rfind('/')));
  if (!status.ok()) return error_from(status, "renaming the key-value store " + from);
  return {};
}

Result<void> make_store(const std::string& path, rocksdb::Options options) {
  const std::string unfinished = path + kBeingMade;
  MENDFS_TRY_VOID(remove_directory(unfinished));
  options.create_if_missing = true;
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(options, unfinished, &db);
  delete db;
  if (!status.ok()) return error_from(status, "making the key-value store " + path);
  return rename_store(unfinished, path);
}

void remove_remains(const std::string& path) { (void)remove_directory(path + kBeingDeleted); }

Result<void> destroy_store(const std::string& path) {
  rocksdb::Env& env = *rocksdb::Env::Default();
  const std::string aside = path + kBeingDeleted;
  MENDFS_TRY_VOID(remove_directory(aside));
  if (env.FileExists(path).IsNotFound()) return {};
  // A store that was never opened has no LOCK file, and a full disk may have no room for it.
  if (env.FileExists(path + "/LOCK").ok()) {
    rocksdb::FileLock* lock = nullptr;
    const rocksdb::Status locked = env.LockFile(path + "/LOCK", &lock);
    if (!locked.ok()) return Error{ErrorCode::Busy, fmt::format("{} is in use: {}", path, locked.ToString())};
    (void)env.UnlockFile(lock);
  }
  MENDFS_TRY_VOID(rename_store(path, aside));
  return remove_directory(aside);
}

Result<void> copy_store(rocksdb::DB& db, const std::string& path, Sharing sharing, std::uint64_t room) {
  const std::string unfinished = path + kBeingMade;
  MENDFS_TRY_VOID(remove_directory(unfinished));
  if (sharing == Sharing::Nothing) MENDFS_TRY_VOID(check_room(db, room));
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(&db, &made);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  if (status.ok()) status = checkpoint->CreateCheckpoint(unfinished, std::numeric_limits<std::uint64_t>::max());
  if (status.ok() && sharing == Sharing::Nothing) status = unshare_tables(unfinished, db.GetOptions());
  if (status.ok()) return rename_store(unfinished, path);
  (void)remove_directory(unfinished);
  return error_from(status, "copying the key-value store to " + path);
}

}  // namespace mendfs
