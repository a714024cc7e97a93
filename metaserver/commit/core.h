// What the parts of the service share: the world, the state, and the way to change it.
#pragma once

#include <optional>
#include <string>

#include "env/env.h"
#include "env/mutex.h"
#include "metaserver/commit/left_open.h"
#include "metaserver/commit/submitter.h"
#include "metaserver/group/member.h"
#include "metaserver/log/log.h"
#include "metaserver/namespace/namespace.h"

namespace mendfs::metaserver {

struct Core {
  Env& env;
  Namespace& names;
  Member& member;
  Submitter& submitter;
  ChangeFeed& feed;
  std::uint64_t epoch = 0;  // of this start
  LogIndex recovered = 0;   // the last change there was when this start began
  std::string self = {};    // where others call this metaserver
  Uuid start = {};          // this start, as dataservers know it (protocol/control/leader.h)
  std::string place = {};
  Duration keep_left_open = LeftOpen::kKeptFor;
  Redundancy redundancy = {};  // of a new filesystem
  /// Why clients may change nothing; nothing: they may.
  std::optional<std::string> read_only = {};
  /// Held by whoever compares the copies of files with the number of dataservers, until what follows is logged.
  Mutex copies_mutex{env.loop};

  Time now() const { return env.loop.now(); }
};

/// The error of a submitted command, whether it was refused or could not be logged.
inline Result<void> refusal_of(const Result<Outcome>& outcome) {
  if (!outcome.ok()) return outcome.error();
  if (outcome->code != ErrorCode::Ok) return Error{outcome->code, outcome->message};
  return {};
}

}  // namespace mendfs::metaserver
