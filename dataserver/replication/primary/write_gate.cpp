#include "dataserver/replication/primary/write_gate.h"

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

void WriteGate::open(std::uint64_t term) {
  MENDFS_ASSERT(term_ == 0 && term != 0 && term >= list_ && !is_closed_);
  term_ = term;
}

Result<void> WriteGate::check_not_closed() const {
  if (!is_closed_) return {};
  return Error{ErrorCode::Unavailable, "other dataservers hold these blocks from now on"};
}

Result<void> WriteGate::check_request(const protocol::WriteRequest& request) const {
  MENDFS_TRY_VOID(check_not_closed());
  MENDFS_TRY_VOID(node_.check_file(request.file));
  MENDFS_TRY_VOID(node_.check_knows_list(request.file.lists, range_));
  for (const protocol::WritePart& part : request.parts) {
    MENDFS_TRY(const Range range, node_.check_blocks(request.file, part.blocks));
    if (range != range_) return Error{ErrorCode::Malformed, "a write to blocks of several placement groups"};
  }
  MENDFS_TRY_VOID(licence_.check_session(request.id.session));
  // Such a write comes late, over an older connection. What has been written since must stay.
  if (window_.is_answered(request.id)) return Error{ErrorCode::Refused, "the write has been answered before"};
  return {};
}

Result<void> WriteGate::check_ready() const {
  MENDFS_TRY_VOID(check_not_closed());
  if (term_ == 0) return Error{ErrorCode::Unavailable, "no confirmed term yet"};
  MENDFS_TRY_VOID(licence_.check_granted(node_.env.loop.now()));
  if (node_.completeness(range_) == Completeness::Behind && node_.is_full())
    return Error{ErrorCode::NoSpace, "the disk of this dataserver is full, and it has to catch up"};
  MENDFS_TRY_VOID(replicas_.check_ready());
  switch (node_.completeness(range_)) {
    case Completeness::Complete:
      return {};
    case Completeness::Behind:
      return Error{ErrorCode::Unavailable, "catching up with the other replicas"};
    case Completeness::NoSource:
      return Error{ErrorCode::Unavailable, "no complete replica of this placement group is left"};
    case Completeness::Incomplete:
      break;
  }
  if (replicas_.has_complete_one()) return {};
  return Error{ErrorCode::Unavailable, "this replica is being rebuilt"};
}

Task<Result<void>> WriteGate::until_ready() {
  const Time deadline = node_.env.loop.now() + timing::kReadyWait;
  for (;;) {
    Result<void> ready = check_ready();
    if (ready.ok()) co_return ready;
    Future<Unit> change = node_.changed.next();
    std::optional<Unit> changed = co_await change.until(deadline);
    if (!changed) co_return check_ready();
  }
}

}  // namespace mendfs::replication
