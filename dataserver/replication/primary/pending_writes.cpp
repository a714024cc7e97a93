#include "dataserver/replication/primary/pending_writes.h"

#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

std::shared_ptr<WriteOperation> PendingWrites::find(const WriteId& id) const {
  const auto found = operations_.find(id);
  return found == operations_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<WriteOperation>> PendingWrites::appended() const {
  std::vector<std::shared_ptr<WriteOperation>> found;
  for (const auto& [id, operation] : operations_)
    if (!operation->version.is_zero()) found.push_back(operation);
  return found;
}

std::shared_ptr<WriteOperation> PendingWrites::add(const WriteId& id) {
  auto operation = std::make_shared<WriteOperation>(loop_);
  operation->id = id;
  const bool is_new = operations_.emplace(id, operation).second;
  MENDFS_ASSERT(is_new);
  return operation;
}

void PendingWrites::finish(WriteOperation& operation, WriteOutcome outcome) {
  MENDFS_ASSERT(!operation.outcome && (!outcome || operation.waits_for.empty()));
  operation.outcome = std::move(outcome);
  operation.changed.notify_all();
  const WriteId id = operation.id;
  const bool was_pending = operations_.erase(id) == 1;
  MENDFS_ASSERT(was_pending);
}

void PendingWrites::fail_all(const Error& why) {
  for (const auto& [id, operation] : std::exchange(operations_, {})) {
    operation->outcome = why;
    operation->changed.notify_all();
  }
}

Task<WriteOutcome> PendingWrites::wait_for(std::shared_ptr<WriteOperation> operation) {
  operation->is_asked_for = true;
  operation->changed.notify_all();
  for (;;) {
    if (const std::optional<WriteOutcome>& outcome = operation->outcome; outcome) co_return *outcome;
    MENDFS_CO_TRY_VOID(replicas_.check_progress(*operation));
    Future<Unit> change = operation->changed.next();
    (void)co_await change.until(loop_.now() + timing::kBlockedAfter);
  }
}

}  // namespace mendfs::replication
