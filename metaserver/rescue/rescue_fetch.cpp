#include "metaserver/rescue/rescue_fetch.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "env/future.h"
#include "metaserver/group/import.h"
#include "metaserver/namespace/namespace.h"
#include "metaserver/raft/types.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/rescue_log.h"

namespace mendfs::metaserver {
namespace {

/// A restart of the dataserver must not undo a long import.
constexpr auto kReadPatience = std::chrono::minutes(1);

Task<Result<std::string>> read_offer(Env* env, const OfferedCopy* offer, bool of_log, std::uint64_t offset) {
  const protocol::ReadRescueRequest request{.copy = offer->copy.id, .of_log = of_log, .offset = offset};
  for (const Time end = env->loop.now() + kReadPatience;;) {
    Result<protocol::ReadRescueReply> reply = co_await protocol::call_control<protocol::ReadRescueRequest>(
        env->network, offer->dataserver, request, env->loop.now() + timing::kControlTimeout);
    if (reply.ok()) co_return std::move(reply->bytes);
    if (reply.code() == ErrorCode::Corruption) co_return reply.error();
    if (env->loop.now() >= end) co_return Error{ErrorCode::Unavailable, reply.error().message};
    co_await sleep_for(env->loop, timing::kRetryBackoffMax);
  }
}

/// Moves `fetched` along. Returns whether later entries count too.
Result<bool> apply_batch(Namespace& names, const protocol::RescueBatch& batch, WallTime until, Fetched& fetched) {
  protocol::ChangeMark& end = fetched.end;
  if (batch.follows() != names.applied_index()) return false;
  for (const std::string& packed : batch.entries) {
    MENDFS_TRY(const raft::Entry entry, unpack<raft::Entry>(packed));
    const std::uint64_t index = names.applied_index() + 1;
    if (entry.kind != raft::EntryKind::Command) {
      names.skip(index, entry.kind == raft::EntryKind::Start);
      continue;
    }
    MENDFS_TRY(const Command command, decode_command(entry.bytes));
    fetched.is_at_limit = command.time > until;
    if (fetched.is_at_limit) return false;
    MENDFS_TRY_VOID(names.apply(index, command));
    MENDFS_TRY_VOID(names.commit_if_due());
    end = {.epoch = std::max(end.epoch, command.epoch), .index = index, .time = command.time};
  }
  return true;
}

}  // namespace

Task<Result<Fetched>> fetch_rescue_copy(Env& env, OfferedCopy offer, ClusterId cluster, WallTime until,
                                        std::string store) {
  ExportSource source = [&](std::uint64_t offset) { return read_offer(&env, &offer, false, offset); };
  MENDFS_CO_TRY(const Imported imported, co_await import_from(env, std::move(source), std::move(store)));
  if (imported.head.cluster != cluster) co_return Error{ErrorCode::Corruption, "it is of another filesystem"};
  if (imported.head.time > until) co_return Error{ErrorCode::Corruption, "it begins after that time"};
  Kv& kv = *imported.kv;
  Namespace names(kv);
  MENDFS_CO_TRY_VOID(names.load());
  Fetched fetched;
  fetched.end = {.index = names.applied_index(), .time = imported.head.time};
  MENDFS_CO_TRY(fetched.end.epoch, names.epoch());
  protocol::RescueLogReader reader(offer.copy.id);
  bool goes_on = true;
  for (std::uint64_t offset = 0; goes_on && !reader.is_broken();) {
    const Result<std::string> bytes = co_await read_offer(&env, &offer, true, offset);
    if (!bytes.ok() && bytes.code() != ErrorCode::Corruption) co_return bytes.error();
    if (!bytes.ok() || bytes->empty()) break;
    offset += bytes->size();
    const std::vector<protocol::RescueBatch> batches = reader.feed(*bytes);
    for (std::size_t i = 0; goes_on && i < batches.size(); ++i) {
      MENDFS_CO_TRY(goes_on, apply_batch(names, batches[i], until, fetched));
    }
    if (kv.unflushed_size() >= kImportUnflushedMax) MENDFS_CO_TRY_VOID(co_await kv.checkpoint());
  }
  MENDFS_CO_TRY_VOID(names.commit());
  MENDFS_CO_TRY_VOID(co_await kv.checkpoint());
  co_return fetched;
}

}  // namespace mendfs::metaserver
