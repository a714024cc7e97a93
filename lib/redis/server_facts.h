// What a Redis says of itself, and whether blocks may be kept in it. Loop thread only.
#pragma once

#include <cstdint>
#include <string>

#include "base/error.h"
#include "env/disk.h"
#include "redis/connection.h"

namespace mendfs::redis {

struct ServerFacts {
  std::string run_id;  // another one after each start
  bool syncs_each_write = false;
  // These are about the append-only file. The first rewrite after that file was switched on looks like any other, but
  // until its end nothing is durable.
  bool is_rewriting = false;
  bool will_rewrite = false;
  // These count from the start of Redis.
  std::uint64_t rewrites = 0;
  std::uint64_t settings_changed = 0;
  std::uint64_t evicted_keys = 0;
};

/// Fails with Refused, and names the setting that would work, if Redis evicts keys, is a replica or a cluster, or does
/// not sync each write although it has to.
Result<ServerFacts> check_server(Connection& redis, bool must_sync);

/// Fails with Refused if settings that were wrong between two checks may have done harm. Requires: Redis was not in its
/// first rewrite at the time of `before`.
Result<void> check_meanwhile(const Connection& redis, const ServerFacts& before, const ServerFacts& now,
                             bool must_sync);

/// Returns how many bytes of files Redis has room for. That stays well below its own limit, where it would also refuse
/// commands that free space.
Result<DiskSpace> space_of(Connection& redis);

}  // namespace mendfs::redis
