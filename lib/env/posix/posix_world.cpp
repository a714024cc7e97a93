#include "env/posix/posix_world.h"

#include <chrono>

#include "base/large_blocks.h"
#include "env/posix/disk/posix_disk.h"
#include "env/posix/network/posix_network.h"
#include "env/posix/sockets/key_keeper.h"
#include "env/posix/sockets/refusing.h"
#include "env/posix/system/open_files.h"
#include "env/posix/system/posix_random.h"
#include "env/posix/system/posix_readiness.h"
#include "env/posix/system/posix_threads.h"
#include "env/posix/system/spdlog_logger.h"

namespace mendfs {
namespace {

constexpr auto kTrimMemoryEvery = std::chrono::minutes(1);
/// With fewer, they take their cores from the programs and servers that the loop waits for.
constexpr int kSpareThreadsMin = 3;

}  // namespace

Result<std::unique_ptr<PosixWorld>> PosixWorld::make(const WorldOptions& options) {
  MENDFS_TRY_VOID(raise_open_files_limit());
  std::unique_ptr<PosixWorld> world(new PosixWorld());
  MENDFS_TRY(world->log_, SpdlogLogger::make(options.log_level, options.log_file));
  world->loop_ = std::make_unique<PosixLoop>(options.look_for);
  world->thread_count_ = options.thread_count;
  world->random_ = std::make_unique<PosixRandom>();
  Access access;
  access.open_address = options.open_address;
  MENDFS_TRY(std::optional<Key> key,
             options.is_server ? Key::find_for_server(options.key_file) : Key::find(options.key_file));
  if (key) {
    access.tls = world->tls_ = std::make_shared<TlsContext>(std::move(*key));
    KeyKeeper::Options keeping{options.key_file.empty() ? kKeyFile : options.key_file, options.directory,
                               options.takes_tokens, options.pid};
    access.keeper = std::make_shared<KeyKeeper>(*world->loop_, *world->log_, world->tls_, std::move(keeping));
  }
  world->network_ = std::make_unique<PosixNetwork>(*world->loop_, *world->log_, std::move(access));
  world->no_kv_ = std::make_unique<RefusingKvFactory>();
  world->readiness_ = std::make_unique<PosixReadiness>(*world->loop_);
  if (options.directory.empty()) {
    world->disk_ = std::make_unique<RefusingDisk>();
  } else {
    MENDFS_TRY(std::unique_ptr<PosixDisk> disk, PosixDisk::open(*world->loop_, options.directory));
    if (!options.may_sync_on_loop) disk->keep_syncs_off_loop();
    world->disk_ = std::move(disk);
  }
  world->trim_memory_later();
  return world;
}

void PosixWorld::trim_memory_later() {
  loop_->call_at(loop_->now() + kTrimMemoryEvery, [this] {
    large_blocks::trim();
    trim_memory_later();
  });
}

PosixWorld::~PosixWorld() = default;

const Key* PosixWorld::key() const { return tls_ ? &tls_->key() : nullptr; }

std::unique_ptr<Network> PosixWorld::network_with(KeyLines key) {
  Access access;
  access.tls = other_tls_.emplace_back(std::make_shared<TlsContext>(Key(std::move(key))));
  access.is_always_sealed = true;
  return std::make_unique<PosixNetwork>(*loop_, *log_, std::move(access));
}

Env PosixWorld::env(KvFactory& kv) { return Env{*loop_, *network_, *disk_, kv, *random_, *log_}; }
Env PosixWorld::env() { return env(*no_kv_); }

Threads& PosixWorld::threads() {
  if (!threads_)
    threads_ =
        std::make_unique<PosixThreads>(*loop_, thread_count_ > 0 ? thread_count_ : PosixThreads::default_count());
  return *threads_;
}

Threads* PosixWorld::spare_threads() {
  return thread_count_ > 0 || PosixThreads::default_count() >= kSpareThreadsMin ? &threads() : nullptr;
}

}  // namespace mendfs
