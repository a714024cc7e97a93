// What every command's part of apply() works with.
#pragma once

#include <cstdint>

#include "base/error.h"
#include "base/release.h"
#include "env/loop.h"
#include "metaserver/namespace/records/state.h"
#include "metaserver/namespace/records/work_queues.h"
#include "metaserver/namespace/tables/directory_paths.h"

namespace mendfs::metaserver {

struct Context {
  State& state;
  DirectoryPaths& paths;
  WorkQueues& queues;
  std::uint64_t index = 0;
  WallTime time = 0;
  std::uint64_t epoch = 0;
  /// The level of the state before the command. It decides by which rules the command is applied (old_logs.h).
  Level level = kLevel;
};

/// Whether an error means that the store is damaged or failing, rather than a refusal of what was asked.
inline bool is_damage(ErrorCode code) {
  return code == ErrorCode::Corruption || code == ErrorCode::Io || code == ErrorCode::Internal;
}

}  // namespace mendfs::metaserver
