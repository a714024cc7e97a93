// One write at its primary, from its first arrival until it is on all copies. Loop thread only.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "base/error.h"
#include "env/future.h"
#include "protocol/block/write_data.h"

namespace mendfs::replication {

struct WriteOperation {
  explicit WriteOperation(Loop& loop) : changed(loop) {}
  std::optional<Result<protocol::WriteReply>> outcome;
  Signal changed;  // something below, or the outcome
  WriteId id;
  bool is_asked_for = false;  // somebody waits for the outcome
  // Once it is stored:
  Version version;
  bool was_stored = false;  // by an earlier process, on all copies: nothing was appended
  std::set<Slot> waits_for;
  Time appended_at{};
  std::vector<protocol::HolderPosition> positions;
  bool is_durable = false;
};

}  // namespace mendfs::replication
