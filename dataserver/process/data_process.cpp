#include "dataserver/process/data_process.h"

#include <fmt/core.h>

#include <utility>

#include "base/byte_size.h"
#include "dataserver/service/renewal.h"
#include "dataserver/store/store_parts.h"
#include "dataserver/store/tables/spare_file.h"
#include "env/addresses.h"
#include "protocol/common/timing.h"

namespace mendfs::dataserver {
namespace {

/// A dataserver must save its superblock before it serves, and needs this much room for that.
constexpr std::uint64_t kRoomToStart = 128u << 10;

}  // namespace

DataProcess::DataProcess(Env& env, ProcessOptions options)
    : env_(env), options_(std::move(options)), failure_(make_promise<Error>(env.loop)) {}

Task<Result<void>> DataProcess::start() {
  MENDFS_CO_TRY_VOID(co_await open());
  scope_.spawn(follow_store());
  co_return Result<void>();
}

Task<Result<void>> DataProcess::open() {
  const DataServerOptions& server = options_.server;
  Disk* disk = &env_.disk;
  if (const std::optional<RedisOptions>& wanted = options_.redis; wanted) {
    redis_ = std::make_unique<RedisStore>(env_, *wanted, server.directory, server.addresses.at(server.index));
    MENDFS_CO_TRY_VOID(co_await redis_->open(options_.max_size));
    scope_.spawn(watch(redis_->failed()));
    disk = &redis_->disk();
  } else {
    MENDFS_CO_TRY_VOID(check_not_in_redis(env_.disk, server.directory));
  }
  if (options_.max_size != 0) {
    MENDFS_CO_TRY_VOID(limit(*disk));
    disk = limited_.get();
  }
  server_env_ = std::make_unique<Env>(Env{env_.loop, env_.network, *disk, env_.kv, env_.random, env_.log});
  server_ = std::make_unique<DataServer>(*server_env_, server);
  server_scope_.emplace().spawn(watch(server_->failed()));
  co_return co_await server_->start();
}

Task<void> DataProcess::follow_store() {
  std::string told;
  for (;;) {
    co_await sleep_for(env_.loop, timing::kHeartbeatEvery);
    if (is_stopping_ || server_->store() == nullptr) continue;
    const store::Superblock& superblock = server_->store()->superblock();
    if (options_.on_metaservers && std::exchange(told, superblock.metaserver) != superblock.metaserver)
      if (const Result<std::vector<Address>> metaservers = parse_addresses(told); metaservers.ok())
        options_.on_metaservers(to_string(superblock.cluster), *metaservers);
    if (redis_ || !is_to_be_renewed(env_.disk, superblock)) continue;
    const Result<void> renewed = co_await renew(superblock.generation);
    if (renewed.ok()) continue;
    failure_.first.set(renewed.error());
    co_return;
  }
}

Task<Result<void>> DataProcess::renew(Generation generation) {
  env_.log.info("this dataserver has handed over all its blocks, and begins with an empty store to join again");
  server_scope_.reset();
  server_.reset();
  MENDFS_CO_TRY_VOID(co_await empty_store(env_, generation));
  co_return co_await open();
}

Result<void> DataProcess::limit(Disk& disk) {
  const std::string& directory = options_.server.full_directory;
  MENDFS_TRY(limited_, LimitedDisk::over(env_.loop, disk, {options_.max_size, directory, store::kIndexName}));
  // Half of the index may be left over from its compaction: a full store must start again after a kill.
  const std::uint64_t needed = limited_->file_bytes() + limited_->kv_bytes() / 2 + kRoomToStart;
  if (needed <= options_.max_size + store::SpareFile(disk).size() / 2) return {};
  const std::uint64_t stored = limited_->file_bytes() + limited_->kv_bytes();
  const std::uint64_t enough = stored + 2 * store::sizes_for(options_.server.store, stored).reserve;
  return Error{ErrorCode::InvalidArgument,
               fmt::format("the store in {} takes {} already, too much for {}: pass --max-size {} or more. To make it "
                           "smaller, delete files or drain this dataserver first",
                           options_.server.directory, byte_size_text(stored), byte_size_text(options_.max_size),
                           byte_size_text(enough))};
}

Task<void> DataProcess::watch(Task<Error> failure) { failure_.first.set(co_await std::move(failure)); }

Task<Error> DataProcess::failed() { co_return co_await failure_.second; }

std::optional<DiskWait> DataProcess::disk_wait() {
  if (!server_ || server_->store() == nullptr) return std::nullopt;
  return disk_wait_of(server_->store()->superblock(), options_.server.full_directory);
}

Task<void> DataProcess::stop() {
  is_stopping_ = true;
  if (server_) co_await server_->stop();
}

}  // namespace mendfs::dataserver
