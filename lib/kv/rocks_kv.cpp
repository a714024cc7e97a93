#include "kv/rocks_kv.h"

#include <fmt/core.h>
#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <filesystem>
#include <span>
#include <utility>

#include "env/future.h"
#include "env/posix/disk/free_space.h"
#include "env/posix/system/thread_pool.h"
#include "kv/rocks_files.h"
#include "kv/rocks_view.h"

namespace mendfs {

namespace {

/// The owner asks for a checkpoint every 32 MiB or so; RocksDB must never think that it is time by itself.
constexpr std::size_t kMemtableSizeMax = std::size_t{4} << 30;
/// Entries that load() brings in.
constexpr int kLoadedMax = 256;
constexpr std::size_t kKeysInJob = 32;
constexpr int kLoadThreads = 4;
/// Of the entries of a table: with so many removals it is compacted at once.
constexpr double kRemovalsMax = 0.6;

/// What background threads report, brought to the loop.
struct Reports {
  std::optional<Error> failure;        // the first; ends the store
  std::optional<Error> no_space;       // what the last flush was to write is still in memory
  std::uint64_t flushed_sequence = 0;  // changes up to this one are on disk
  std::optional<Promise<Unit>> waiter;

  void wake() {
    if (waiter) std::exchange(waiter, std::nullopt)->set({});
  }
};

/// What matters comes back as a status. RocksDB's own log is a file beside its tables: on a full disk Debian's build
/// ends the process when it writes there a second time.
class Silent final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

class Listener final : public rocksdb::EventListener {
 public:
  Listener(Loop& loop, std::weak_ptr<Reports> reports) : loop_(loop), reports_(std::move(reports)) {}

  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo& flush) override {
    loop_.post_from_thread([weak = reports_, sequence = flush.largest_seqno] {
      const std::shared_ptr<Reports> reports = weak.lock();
      if (!reports) return;
      reports->flushed_sequence = std::max<std::uint64_t>(reports->flushed_sequence, sequence);
      reports->wake();
    });
  }

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    // What was to be written is still there, and is tried again: there may be space by then. But a list of tables of
    // which a part was written ends the store.
    const bool is_list = reason == rocksdb::BackgroundErrorReason::kManifestWrite ||
                         reason == rocksdb::BackgroundErrorReason::kManifestWriteNoWAL;
    const bool goes_on = has_no_space(*status) && !is_list;
    if (goes_on && reason == rocksdb::BackgroundErrorReason::kCompaction) {
      *status = rocksdb::Status::OK();
      return;
    }
    const Error error = error_from(*status, goes_on ? "flushing the key-value store" : "the key-value store stopped");
    loop_.post_from_thread([weak = reports_, goes_on, error] {
      const std::shared_ptr<Reports> reports = weak.lock();
      if (!reports) return;
      std::optional<Error>& reported = goes_on ? reports->no_space : reports->failure;
      if (!reported) reported = error;
      reports->wake();
    });
    if (goes_on) *status = rocksdb::Status::OK();
  }

  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status, bool* auto_recovery) override {
    // It would flush whenever it likes, also what the owner's log has not on disk.
    *auto_recovery = false;
  }

 private:
  Loop& loop_;
  std::weak_ptr<Reports> reports_;
};

class RocksKv final : public Kv {
 public:
  RocksKv(Loop& loop, std::shared_ptr<Reports> reports, std::unique_ptr<rocksdb::DB> db, std::uint64_t spare_bytes)
      : loop_(loop), spare_bytes_(spare_bytes), reports_(std::move(reports)), db_(std::move(db)) {
    write_options_.disableWAL = true;
    // Rather an error than a loop that waits for what only it can begin.
    write_options_.no_slowdown = true;
    applied_sequence_ = db_->GetLatestSequenceNumber();
    reports_->flushed_sequence = applied_sequence_;
    let_compact();
  }

  Result<std::optional<std::string>> get(std::string_view key) override {
    MENDFS_TRY_VOID(check());
    std::string value;
    const rocksdb::Status status = db_->Get(read_options_, slice(key), &value);
    if (status.IsNotFound()) return std::optional<std::string>();
    if (read_options_.read_tier == rocksdb::kBlockCacheTier) {
      if (status.IsIncomplete()) return not_in_memory();
      // Older versions of RocksDB also answer with an empty value if a table is not open (TableCache::Get).
      if (status.ok() && value.empty()) return get_by_scan(key);
    }
    MENDFS_TRY_VOID(checked(status, "reading the key-value store"));
    return std::optional<std::string>(std::move(value));
  }

  Result<std::optional<std::pair<std::string, std::string>>> floor(std::string_view key,
                                                                   std::string_view least) override {
    using Entry = std::optional<std::pair<std::string, std::string>>;
    MENDFS_TRY_VOID(check());
    rocksdb::ReadOptions options;
    const rocksdb::Slice lower_bound = slice(least);
    options.iterate_lower_bound = &lower_bound;
    const std::unique_ptr<rocksdb::Iterator> iterator = iterate(*db_, options);
    iterator->SeekForPrev(slice(key));
    MENDFS_TRY_VOID(checked(iterator->status(), "reading the key-value store"));
    if (!iterator->Valid()) return Entry();
    return Entry(std::in_place, iterator->key().ToString(), iterator->value().ToString());
  }

  Result<void> scan(std::string_view begin, std::string_view end,
                    const std::function<bool(std::string_view key, std::string_view value)>& visit) override {
    MENDFS_TRY_VOID(check());
    const Result<void> scanned = scan_store(*db_, read_options_, begin, end, visit);
    if (!scanned.ok() && scanned.code() != ErrorCode::Busy) reports_->failure = scanned.error();
    return scanned;
  }

  std::unique_ptr<KvView> view() override { return std::make_unique<RocksView>(*db_); }

  Task<void> load(std::string begin, std::string end) override {
    rocksdb::ReadOptions options = read_options_;
    options.read_tier = rocksdb::kBlockCacheTier;
    if (reports_->failure || walk(*db_, options, begin, end)) co_return;
    std::function<bool()> job = [db = db_.get(), begin = std::move(begin), end = std::move(end)] {
      return walk(*db, rocksdb::ReadOptions(), begin, end);
    };
    (void)co_await run_on(threads_, loop_, std::move(job));
  }

  Task<void> load_keys(std::vector<std::string> keys) override {
    // The store cannot be closed while a thread works, and others wait for a thread. So each job is short.
    for (std::size_t first = 0; first < keys.size() && !reports_->failure; first += kKeysInJob) {
      const auto some = std::span(keys).subspan(first, std::min(kKeysInJob, keys.size() - first));
      std::function<bool()> job = [db = db_.get(), wanted = std::vector(some.begin(), some.end())] {
        std::string value;
        for (const std::string& key : wanted) (void)db->Get(rocksdb::ReadOptions(), key, &value);
        return true;
      };
      (void)co_await run_on(threads_, loop_, std::move(job));
    }
  }

  void set_memory_only(bool is_on) override {
    read_options_.read_tier = is_on ? rocksdb::kBlockCacheTier : rocksdb::kReadAllTier;
  }

  Result<void> apply(const KvBatch& batch) override {
    MENDFS_TRY_VOID(check());
    if (batch.empty()) return {};
    rocksdb::WriteBatch changes;
    for (const KvBatch::Operation& operation : batch.operations()) {
      unflushed_size_ += operation.key.size();
      if (operation.value) unflushed_size_ += operation.value->size();
      const rocksdb::Status status =
          operation.value ? changes.Put(operation.key, *operation.value) : changes.Delete(operation.key);
      MENDFS_TRY_VOID(checked(status, "writing the key-value store"));
    }
    MENDFS_TRY_VOID(checked(db_->Write(write_options_, &changes), "writing the key-value store"));
    applied_sequence_ = db_->GetLatestSequenceNumber();
    return {};
  }

  Task<Result<void>> checkpoint() override {
    const std::uint64_t sequence = applied_sequence_;
    reports_->no_space.reset();
    unflushed_size_ = 0;
    if (!reports_->failure && reports_->flushed_sequence < sequence) {
      if (!has_room_to_flush()) return refused(db_->GetName());
      // Not waiting, Flush() ends what it covers here and now: batches applied from now on go to a new memtable.
      let_compact();
      rocksdb::FlushOptions options;
      options.wait = false;
      options.allow_write_stall = true;
      (void)checked(db_->Flush(options), "flushing the key-value store");
    }
    return flushed(loop_, reports_, sequence);
  }

  std::size_t unflushed_size() const override { return unflushed_size_; }

  Task<Result<void>> copy_to(std::string name, Sharing sharing) override {
    MENDFS_CO_TRY_VOID(check());
    const std::string& own = db_->GetName();
    std::function<Result<void>()> job = [db = db_.get(), path = own.substr(0, own.rfind('/') + 1) + name, sharing,
                                         room = 2 * spare_bytes_] { return copy_store(*db, path, sharing, room); };
    co_return co_await run_on(threads_, loop_, std::move(job));
  }

 private:
  /// Passes all that load() is to bring in; false when some of it is not to be had. Any thread.
  static bool walk(rocksdb::DB& db, rocksdb::ReadOptions options, const std::string& begin, const std::string& end) {
    const rocksdb::Slice upper_bound = slice(end);
    options.iterate_upper_bound = &upper_bound;
    const std::unique_ptr<rocksdb::Iterator> iterator = iterate(db, options);
    int left = kLoadedMax;
    for (iterator->Seek(begin); iterator->Valid() && left > 0; iterator->Next()) --left;
    return iterator->status().ok();
  }
  Result<void> check() const {
    if (reports_->failure) return *reports_->failure;
    return {};
  }
  /// Each flush that fails leaves one more part of what is in memory behind, and there is a bound to them.
  bool has_room_to_flush() {
    std::uint64_t size = 0;
    const Result<FreeSpace> space = free_space(db_->GetName());
    const bool is_known = db_->GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &size) && space;
    return !is_known || space->free_bytes > size;
  }
  static Task<Result<void>> refused(std::string name) {
    co_return Error{ErrorCode::NoSpace, fmt::format("no space left to flush the key-value store {}", name)};
  }
  /// Compaction may write everything anew before it deletes anything. On a nearly full disk it waits, or the next
  /// checkpoint would find no space.
  void let_compact() {
    std::uint64_t size = 0;
    const Result<FreeSpace> space = free_space(db_->GetName());
    const bool is_known = db_->GetIntProperty(rocksdb::DB::Properties::kTotalSstFilesSize, &size) && space;
    const std::uint64_t needed = size + (compacts_ ? spare_bytes_ : 2 * spare_bytes_);
    const bool has_room = !is_known || space->free_bytes > needed;
    if (has_room == compacts_) return;
    if (db_->SetOptions({{"disable_auto_compactions", has_room ? "false" : "true"}}).ok()) compacts_ = has_room;
  }
  /// Ends when changes up to `sequence` are on disk. The store may be closed meanwhile: then it never ends.
  static Task<Result<void>> flushed(Loop& loop, std::shared_ptr<Reports> reports, std::uint64_t sequence) {
    while (!reports->failure && !reports->no_space && reports->flushed_sequence < sequence) {
      auto wait = make_promise<Unit>(loop);
      reports->waiter = std::move(wait.first);
      (void)co_await wait.second;
    }
    if (reports->failure) co_return Error(*reports->failure);
    if (reports->flushed_sequence < sequence) co_return Error(*reports->no_space);
    co_return Result<void>();
  }
  Result<std::optional<std::string>> get_by_scan(std::string_view key) {
    std::optional<std::string> found;
    MENDFS_TRY_VOID(scan(key, std::string(key) + '\0', [&](std::string_view, std::string_view value) {
      found = value;
      return false;
    }));
    return found;
  }
  Result<void> checked(const rocksdb::Status& status, std::string_view what) {
    if (status.ok()) return {};
    reports_->failure = error_from(status, what);
    return *reports_->failure;
  }

  Loop& loop_;
  std::uint64_t spare_bytes_;
  std::shared_ptr<Reports> reports_;
  rocksdb::ReadOptions read_options_;
  rocksdb::WriteOptions write_options_;
  std::uint64_t applied_sequence_ = 0;
  std::size_t unflushed_size_ = 0;
  bool compacts_ = false;
  std::unique_ptr<rocksdb::DB> db_;  // its threads end before what they report to
  ThreadPool threads_{kLoadThreads};
};

rocksdb::Options options_for(const RocksOptions& wanted) {
  rocksdb::BlockBasedTableOptions table;
  // RocksDB 9 (Debian 13) writes version 6 by default, which RocksDB 7.8 (Debian 12) reports as corruption. Disks move
  // between hosts, so this is part of the stored format.
  table.format_version = 5;
  table.block_cache = rocksdb::NewLRUCache(wanted.cache_bytes, 2);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // Index and filters count against the cache, in parts: memory stays bounded however many entries there are.
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.pin_top_level_index_and_filter = true;
  table.partition_filters = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;

  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.compression = rocksdb::kLZ4Compression;
  options.paranoid_checks = true;
  options.max_open_files = wanted.open_files_max;
  options.max_background_jobs = 2;
  options.bytes_per_sync = 1u << 20;
  // The list of tables is written to space that is set aside, and begun anew before it is large.
  options.manifest_preallocation_size = wanted.spare_bytes / 8;
  options.max_manifest_file_size = wanted.spare_bytes;
  options.level_compaction_dynamic_level_bytes = true;
  // Else the space of what was removed comes back only when much more is written.
  options.table_properties_collector_factories.push_back(
      rocksdb::NewCompactOnDeletionCollectorFactory(0, 0, kRemovalsMax));

  // Nothing is flushed but by checkpoint(): not when memory fills, not at the end, not after an error.
  options.write_buffer_size = kMemtableSizeMax;
  // No filter in the memtable: it saves a mkdir 1 us, and costs an unlink 1 us.
  // A flush waits for as much free space as the memtables have, and they count whole blocks.
  options.arena_block_size = std::clamp<std::size_t>(wanted.spare_bytes / 16, 32u << 10, 1u << 20);
  options.max_write_buffer_number = 32;  // one more for each flush that found no space
  options.avoid_flush_during_shutdown = true;
  options.avoid_flush_during_recovery = true;
  options.max_bgerror_resume_count = 0;
  options.disable_auto_compactions = true;  // RocksKv allows them when there is room
  // A write on the loop is never slowed down: checkpoints are far apart, and compaction catches up between them.
  options.level0_slowdown_writes_trigger = 1000;
  options.level0_stop_writes_trigger = 2000;
  options.soft_pending_compaction_bytes_limit = 0;
  options.hard_pending_compaction_bytes_limit = 0;

  options.info_log = std::make_shared<Silent>();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  return options;
}

Error open_error(const rocksdb::Status& status, const std::string& path) {
  Error error = error_from(status, "opening the key-value store " + path);
  const bool locked = status.IsIOError() && status.ToString().find("/LOCK") != std::string::npos;
  if (locked) error = {ErrorCode::Busy, path + " is open in another process"};
  // A store always has all its files; RocksDB calls it an I/O error or a wrong argument when one is not there.
  const bool incomplete = status.IsPathNotFound() || status.IsInvalidArgument();
  if (incomplete && !locked) error.code = ErrorCode::Corruption;
  return error;
}

}  // namespace

RocksKvFactory::RocksKvFactory(std::string root, Loop& loop, RocksOptions options)
    : root_(std::move(root)), loop_(loop), options_(options) {}

Result<std::unique_ptr<Kv>> RocksKvFactory::open(const std::string& name) {
  const std::string path = root_ + "/" + name;
  rocksdb::Options options = options_for(options_);
  remove_remains(path);
  const rocksdb::Status exists = rocksdb::Env::Default()->FileExists(path);
  if (exists.IsNotFound()) {
    MENDFS_TRY_VOID(make_store(path, options));
  } else if (!exists.ok()) {
    return error_from(exists, "looking for the key-value store " + path);
  }
  // RocksDB lets everybody read its files, and they have all file names and the users' secrets. A filesystem without
  // modes refuses this call, and the store works there all the same.
  std::error_code ignored;
  std::filesystem::permissions(path, std::filesystem::perms::owner_all, ignored);

  // Nobody reads its counters; keeping them is a tenth of a look-up.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  auto reports = std::make_shared<Reports>();
  options.create_if_missing = false;
  options.listeners.push_back(std::make_shared<Listener>(loop_, reports));
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status = rocksdb::DB::Open(options, path, &opened);
  if (!status.ok()) return open_error(status, path);
  return std::unique_ptr<Kv>(
      std::make_unique<RocksKv>(loop_, std::move(reports), std::unique_ptr<rocksdb::DB>(opened), options_.spare_bytes));
}

Result<void> RocksKvFactory::destroy(const std::string& name) { return destroy_store(root_ + "/" + name); }

Result<void> RocksKvFactory::replace(const std::string& from, const std::string& to) {
  if (rocksdb::Env::Default()->FileExists(root_ + "/" + from).IsNotFound())
    return Error{ErrorCode::NotFound, "there is no key-value store " + from};
  MENDFS_TRY_VOID(destroy(to));
  return rename_store(root_ + "/" + from, root_ + "/" + to);
}

}  // namespace mendfs
