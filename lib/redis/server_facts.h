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
  // Of its append-only file. The first rewrite after that was switched on looks like any other, but until its end
  // nothing is durable.
  bool is_rewriting = false;
  bool will_rewrite = false;
  // Counts since its start.
  std::uint64_t rewrites = 0;
  std::uint64_t settings_changed = 0;
  std::uint64_t evicted_keys = 0;
};

/// Refused, with the setting that would work: it evicts keys, is a replica or a cluster, or does not sync each write
/// although it has to.
Result<ServerFacts> check_server(Connection& redis, bool must_sync);

/// Refused if settings that were wrong between two looks may have done harm. Requires: it was not in its first rewrite
/// `before`.
Result<void> check_meanwhile(const Connection& redis, const ServerFacts& before, const ServerFacts& now,
                             bool must_sync);

/// How many bytes of files it has room for. That ends well below its own limit, at which it would refuse what frees
/// space too.
Result<DiskSpace> space_of(Connection& redis);

}  // namespace mendfs::redis
