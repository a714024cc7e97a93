#include "metaserver/placement/pool_keeper.h"

#include <optional>
#include <utility>

#include "env/future.h"

namespace mendfs::metaserver {
namespace {

/// Twice for each heartbeat: a small disk fills within seconds.
constexpr auto kPoolsLookEvery = std::chrono::milliseconds(500);

}  // namespace

PoolKeeper::PoolKeeper(Leading& leading, Heartbeats& heartbeats, Mutex& copies_mutex, const PlanOptions& options)
    : leading_(leading),
      heartbeats_(heartbeats),
      copies_mutex_(copies_mutex),
      plan_(options),
      job_(leading.jobs, {.name = "placement", .every = kPoolsLookEvery}, [this] { return step(); }) {}

Task<Result<Progress>> PoolKeeper::step() {
  Progress progress;
  // The runner would back off after an error, but a small disk fills within seconds.
  const Result<void> decided = co_await decide();
  if (!decided.ok()) progress.add(decided.error());
  co_return progress;
}

Task<Result<void>> PoolKeeper::decide() {
  const Mutex::Lock lock = co_await copies_mutex_.lock();
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (!ring || leading_.read_only.is_on()) co_return Result<void>();
  MENDFS_CO_TRY(const PoolState state, PoolState::read(leading_.names));
  std::vector<Command::Body> commands = plan_.next(state, *ring, *leading_.map.watch(), leading_.loop.now());
  for (Command::Body& command : commands) MENDFS_CO_TRY_VOID(co_await carry_out(std::move(command)));
  co_return Result<void>();
}

Task<Result<void>> PoolKeeper::ensure_pool(Redundancy setting) {
  MENDFS_CO_TRY(const std::vector<PoolRecord> pools, leading_.names.pools());
  for (const PoolRecord& pool : pools)
    if (pool.setting == setting) co_return Result<void>();
  co_return co_await grow(setting);
}

Task<Result<void>> PoolKeeper::grow_all() {
  MENDFS_CO_TRY(const PoolState state, PoolState::read(leading_.names));
  const std::vector<Redundancy> settings = state.settings();
  for (const Redundancy& setting : settings) MENDFS_CO_TRY_VOID(co_await grow(setting));
  co_return Result<void>();
}

Task<Result<void>> PoolKeeper::grow(Redundancy setting) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  MENDFS_ASSERT(ring != nullptr);
  MENDFS_CO_TRY(const PoolState state, PoolState::read(leading_.names));
  std::optional<SetPool> pool = plan_.grow_now(setting, state, *ring, *leading_.map.watch());
  if (!pool) co_return Result<void>();
  Command::Body body = std::move(*pool);
  co_return co_await carry_out(std::move(body));
}

Task<Result<void>> PoolKeeper::carry_out(Command::Body command) {
  const auto* const pool = std::get_if<SetPool>(&command);
  const auto* const ends = std::get_if<EndRings>(&command);
  const std::size_t added = pool == nullptr ? 0 : pool->added.size();
  const std::size_t ended = ends == nullptr ? 0 : ends->rings.size();
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(command)));
  if (added + ended == 0) co_return Result<void>();
  leading_.env.log.info("the stripe sets for new files have changed added={} ended={}", added, ended);
  heartbeats_.call_all_now();  // dataservers refuse blocks of rings that they do not know
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
