#include "dataserver/replication/primary/promised_writes.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/rare.h"
#include "dataserver/replication/repair/range_pull.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

using protocol::WriteRequest;

PromisedWrites::PromisedWrites(Node& node, Range range, WriteWindow& window, const WriteGate& gate,
                               ReplicaSet& replicas, Versions& versions, Promises& promises, WriteOrder& order,
                               PendingWrites& pending)
    : node_(node),
      range_(range),
      window_(window),
      gate_(gate),
      replicas_(replicas),
      versions_(versions),
      promises_(promises),
      order_(order),
      pending_(pending) {}

protocol::PromisedVersion PromisedWrites::promise(const WriteRequest& request) {
  // While this replica is being rebuilt, it takes only ordinary writes.
  if (!node_.is_complete(range_)) return {};
  const Time now = node_.env.loop.now();
  const SessionId& writer = request.id.session;
  const Version next =
      request.is_first ? promises_.give_first(writer, now) : promises_.give(request.file.inode, writer, now);
  if (!std::exchange(is_settling_, true)) scope_.spawn(settle_unused());
  MENDFS_ASSERT(next.is_zero() || versions_.committed() < next);
  return {next, replicas_.committed()};
}

/// A version that was promised and not used here may have reached another holder, if the client died in between. Such a
/// write is fetched from there, and the version is refused there from then on. Then these versions are committed.
Task<void> PromisedWrites::settle_unused() {
  std::vector<Version> unused;
  while (!promises_.empty() || !unused.empty()) {
    co_await sleep_for(node_.env.loop, timing::kPromisesClose);
    const std::vector<Version> more = promises_.take_unused(node_.env.loop.now());
    unused.insert(unused.end(), more.begin(), more.end());
    if (unused.empty() || !node_.is_complete(range_)) continue;
    const Result<void> fetched = co_await fetch_unused(*std::max_element(unused.begin(), unused.end()));
    if (!fetched) node_.env.log.debug("promised versions not settled reason=\"{}\"", fetched.error().message);
    if (!fetched) continue;
    for (const Version version : unused) versions_.reached_all(version);
    node_.store.set_committed(range_, versions_.committed());
    unused.clear();
  }
  is_settling_ = false;
}

Task<Result<void>> PromisedWrites::fetch_from_others() { return fetch_unused(Version()); }

Task<Result<void>> PromisedWrites::fetch_unused(Version up_to) {
  for (const Slot holder : node_.other_holders(range_)) {
    RangePull pull(node_, range_, holder, versions_.committed(), RangePull::Unverifiable::KeepOlder);
    pull.withdraw_promises(up_to);
    pull.on_pulled([this, holder](const Run& run) {
      rare_branch<"direct write: the primary fetches a run that only another holder got">();
      replicas_.pass_on(run, holder);
    });
    for (bool at_end = false; !at_end;) {
      MENDFS_CO_TRY(at_end, co_await pull.step());
    }
  }
  co_return Result<void>();
}

/// Returns true if nothing was written to these blocks.
Result<bool> PromisedWrites::is_untouched(InodeNumber inode, const WritePlan& plan) const {
  for (const BlockRun& blocks : plan.blocks()) {
    MENDFS_TRY(const std::vector<store::Piece> pieces, node_.store.find(inode, blocks));
    const auto is_absent = [](const store::Piece& piece) { return piece.version.is_zero(); };
    if (!std::all_of(pieces.begin(), pieces.end(), is_absent)) return false;
  }
  return true;
}

Result<protocol::PromisedVersion> PromisedWrites::write(WriteRequest request, Version promised, Buffer data) {
  MENDFS_TRY_VOID(gate_.check_request(request));
  MENDFS_TRY_VOID(gate_.check_ready());
  MENDFS_TRY_VOID(node_.admit_write(request.file));
  MENDFS_TRY(const WritePlan plan, plan_write(request, std::move(data)));
  const bool is_new = !pending_.find(request.id) && !window_.find(request.id, range_);
  // A first write has an older version than all others. If another write came before it, it must take the ordinary way.
  MENDFS_TRY(const bool is_possible,
             request.is_first ? is_untouched(request.file.inode, plan) : Result<bool>(plan.has_whole_blocks_only()));
  const SessionId& writer = request.id.session;
  const bool is_kept =
      is_possible && is_new && node_.is_complete(range_) &&
      (request.is_first ? promises_.use_first(writer, promised) : promises_.use(request.file.inode, writer, promised));
  if (!is_kept) return Error{ErrorCode::Unavailable, "this version is not reserved for the client any more"};
  window_.forget_below(request.id.session, request.answered_below);
  std::shared_ptr<WriteOperation> operation = pending_.add(request.id);
  const std::vector<OldBlock> nothing_old(plan.runs.size());
  Result<std::vector<Run>> runs = order_.append(*operation, request, plan, nothing_old, promised);
  if (!runs) {
    rare_branch<"direct write: the primary cannot store a promised version">();
    promises_.add_unused(promised, node_.env.loop.now());
    pending_.finish(*operation, runs.error());
    return runs.error();
  }
  const protocol::PromisedVersion next = promise(request);
  scope_.spawn(see_to_copies(std::move(operation), std::move(request), std::move(*runs)));
  return next;
}

/// Waits briefly for the client to confirm that the other holders have the write. Without that, it forwards the write
/// to them.
Task<void> PromisedWrites::see_to_copies(std::shared_ptr<WriteOperation> operation, WriteRequest request,
                                         std::vector<Run> runs) {
  const Time deadline = node_.env.loop.now() + timing::kDirectConfirm;
  while (!operation->waits_for.empty() && !operation->is_asked_for && node_.env.loop.now() < deadline) {
    Future<Unit> change = operation->changed.next();
    (void)co_await change.until(deadline);
  }
  if (!operation->waits_for.empty()) replicas_.forward(operation, request, runs);
  runs.clear();
  co_await order_.commit(operation.get());
  pending_.finish(*operation, protocol::WriteReply{operation->version, operation->positions, {}});
}

void PromisedWrites::confirm_copies(const WriteId& id, std::uint64_t list) {
  const std::shared_ptr<WriteOperation> operation = pending_.find(id);
  if (!operation || list != gate_.list()) return;
  operation->waits_for.clear();
  operation->changed.notify_all();
}

}  // namespace mendfs::replication
