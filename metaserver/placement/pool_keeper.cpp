#include "metaserver/placement/pool_keeper.h"

#include <optional>
#include <utility>

#include "base/page_size.h"
#include "env/future.h"

namespace mendfs::metaserver {
namespace {

/// Twice for each heartbeat: a small disk fills within seconds.
constexpr auto kPoolsLookEvery = std::chrono::milliseconds(500);
constexpr std::uint32_t kInodesCountedAtOnce = 1024;
constexpr auto kCountAgainAfter = std::chrono::seconds(10);

}  // namespace

void PoolKeeper::start() {
  scope_.spawn(count_inodes());
  scope_.spawn(run());
}

/// Once, for a filesystem of level 16.
Task<void> PoolKeeper::count_inodes() {
  while (!submitter_.failure()) {
    const Result<SharedRing> ring = map_.state();
    if (!ring.ok() || !*ring) co_return;
    const Result<std::optional<RingUse>> use = submitter_.checked(names_.ring_use((*ring)->cluster.ring));
    if (!use.ok() || *use) co_return;
    if (read_only_.is_on()) {
      co_await sleep_for(env_.loop, kPoolsLookEvery);
      continue;
    }
    Command::Body body = CountInodes{.count_max = page_size(kInodesCountedAtOnce)};
    const Result<Outcome> outcome = co_await submitter_.submit(std::move(body));
    const Result<void> counted = refusal_of(outcome);
    if (!counted.ok() && !submitter_.failure()) {
      env_.log.warn("the files of the rings are counted later error=\"{}\"", counted.error().message);
      co_await sleep_for(env_.loop, kCountAgainAfter);
    }
    co_await turn_for_long(env_.loop);
  }
}

Task<void> PoolKeeper::run() {
  bool was_ok = true;
  while (!submitter_.failure()) {
    co_await sleep_for(env_.loop, kPoolsLookEvery);
    const Result<void> decided = co_await decide();
    if (std::exchange(was_ok, decided.ok()) && !decided.ok())
      env_.log.warn("the rings for new files stay as they are error=\"{}\"", decided.error().message);
  }
}

Task<Result<void>> PoolKeeper::decide() {
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  MENDFS_CO_TRY(const SharedRing ring, map_.state());
  if (!ring || read_only_.is_on()) co_return Result<void>();
  MENDFS_CO_TRY(const PoolState state, submitter_.checked(PoolState::read(names_)));
  std::vector<Command::Body> commands = plan_.next(state, *ring, *map_.watch(), env_.loop.now());
  for (Command::Body& command : commands) MENDFS_CO_TRY_VOID(co_await carry_out(std::move(command)));
  co_return Result<void>();
}

Task<Result<void>> PoolKeeper::ensure_pool(Redundancy setting) {
  MENDFS_CO_TRY(const std::vector<PoolRecord> pools, submitter_.checked(names_.pools()));
  for (const PoolRecord& pool : pools)
    if (pool.setting == setting) co_return Result<void>();
  co_return co_await grow(setting);
}

Task<Result<void>> PoolKeeper::grow_all() {
  MENDFS_CO_TRY(const PoolState state, submitter_.checked(PoolState::read(names_)));
  const std::vector<Redundancy> settings = state.settings();
  for (const Redundancy& setting : settings) MENDFS_CO_TRY_VOID(co_await grow(setting));
  co_return Result<void>();
}

Task<Result<void>> PoolKeeper::grow(Redundancy setting) {
  MENDFS_CO_TRY(const SharedRing ring, map_.state());
  MENDFS_ASSERT(ring != nullptr);
  MENDFS_CO_TRY(const PoolState state, submitter_.checked(PoolState::read(names_)));
  std::optional<SetPool> pool = plan_.grow_now(setting, state, *ring, *map_.watch());
  if (!pool) co_return Result<void>();
  Command::Body body = std::move(*pool);
  co_return co_await carry_out(std::move(body));
}

Task<Result<void>> PoolKeeper::carry_out(Command::Body command) {
  const auto* const pool = std::get_if<SetPool>(&command);
  const auto* const ends = std::get_if<EndRings>(&command);
  const std::size_t added = pool == nullptr ? 0 : pool->added.size();
  const std::size_t ended = ends == nullptr ? 0 : ends->rings.size();
  const Result<Outcome> outcome = co_await submitter_.submit(std::move(command));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  if (added + ended == 0) co_return Result<void>();
  env_.log.info("the rings for new files have changed added={} ended={}", added, ended);
  heartbeats_.call_all_now();  // dataservers refuse blocks of rings that they do not know
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
