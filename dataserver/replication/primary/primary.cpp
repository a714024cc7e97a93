#include "dataserver/replication/primary/primary.h"

#include <algorithm>
#include <utility>

#include "protocol/common/timing.h"

namespace mendfs::replication {

using protocol::FileRef;
using protocol::HolderPosition;
using protocol::WriteReply;
using protocol::WriteRequest;

/// Another holder of the range.
struct Primary::Holder {
  Holder(Primary& primary, Node& node, Slot slot)
      : forwarder(
            node, primary.range_, slot, primary.versions_, [this] { return handshake.is_current(); },
            [&primary](std::uint64_t id, const HolderPosition& position) { primary.on_delivered(id, position); }),
        handshake(
            node, primary.range_, slot,
            [this, &primary] {
              forwarder.resume();
              primary.node_.changed.notify_all();
            },
            [&primary, slot](const Run& run) { primary.pass_on(run, slot); }) {}
  Forwarder forwarder;
  Handshake handshake;
};

Primary::Primary(Node& node, Range range, WriteWindow& window, Repairer& repairer, const Licence& licence)
    : node_(node),
      range_(range),
      list_(node.list_number(range)),
      write_min_(node.list(range)->write_min),
      window_(window),
      licence_(licence),
      promises_(versions_),
      retries_(node, range, window),
      old_blocks_(node, range, repairer, versions_),
      blocks_(node.env.loop) {}

Primary::~Primary() = default;

void Primary::begin(std::uint64_t term, Version last_given) {
  term_ = term;
  begun_ = node_.env.loop.now();
  versions_.begin(term, last_given.term == term ? last_given.count : 0);
  for (Slot slot : node_.other_holders(range_)) holders_.push_back(std::make_unique<Holder>(*this, node_, slot));
  for (auto& holder : holders_) holder->handshake.begin(term);
}

void Primary::end() {
  has_ended_ = true;
  scope_.cancel_all();
  holders_.clear();
  appended_.clear();
  for (auto& [id, operation] : std::exchange(operations_, {})) {
    operation->outcome = check_not_ended().error();
    operation->changed.notify_all();
  }
}

Result<void> Primary::check_not_ended() const {
  if (!has_ended_) return {};
  return Error{ErrorCode::Unavailable, "other dataservers hold these blocks from now on"};
}

Result<void> Primary::check_request(const WriteRequest& request) const {
  MENDFS_TRY_VOID(check_not_ended());
  MENDFS_TRY_VOID(node_.check_file(request.file));
  MENDFS_TRY_VOID(node_.check_knows_list(request.file.lists, range_));
  for (const protocol::WritePart& part : request.parts) {
    MENDFS_TRY(const Range range, node_.check_blocks(request.file, part.blocks));
    if (range != range_) return Error{ErrorCode::Malformed, "a write to blocks of several ranges"};
  }
  MENDFS_TRY_VOID(licence_.check_session(request.id.session));
  // It comes late, over an older connection; what has been written since must stay.
  if (window_.is_answered(request.id)) return Error{ErrorCode::Refused, "the write has been answered before"};
  return {};
}

Result<void> Primary::check_ready() const {
  MENDFS_TRY_VOID(check_not_ended());
  if (term_ == 0) return Error{ErrorCode::Unavailable, "no confirmed term yet"};
  MENDFS_TRY_VOID(licence_.check_granted(node_.env.loop.now()));
  if (holders_.size() + 1 < write_min_)
    return Error{ErrorCode::Unavailable,
                 "waiting for " + std::to_string(write_min_) + " replicas of this placement group"};
  bool source = false;
  for (const auto& holder : holders_) {
    if (!holder->handshake.was_done())
      return Error{ErrorCode::Unavailable,
                   "waiting for the handshake with dataserver " + std::to_string(holder->forwarder.holder())};
    source = source || holder->handshake.holder_is_complete();
  }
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
  if (source) return {};
  return Error{ErrorCode::Unavailable, "this replica is being rebuilt"};
}

Task<Result<void>> Primary::until_ready() {
  const Time deadline = node_.env.loop.now() + timing::kReadyWait;
  for (;;) {
    Result<void> ready = check_ready();
    if (ready.ok()) co_return ready;
    Future<Unit> change = node_.changed.next();
    std::optional<Unit> changed = co_await change.until(deadline);
    if (!changed) co_return check_ready();
  }
}

Task<Primary::Outcome> Primary::write(WriteRequest request, Buffer data) {
  MENDFS_CO_TRY_VOID(check_request(request));
  window_.forget_below(request.id.session, request.answered_below);
  const WriteId id = request.id;
  const bool durable = request.durable;
  if (auto found = operations_.find(id); found != operations_.end()) {
    std::shared_ptr<WriteOperation> original = found->second;
    co_return co_await join(std::move(original), durable);
  }
  if (std::optional<WriteWindow::Known> known = window_.find(id, range_); known && known->is_whole)
    co_return co_await answer_stored(known->version);
  MENDFS_CO_TRY_VOID(node_.admit_cuts(request.file));
  Result<void> ready = co_await until_ready();
  if (!ready) co_return ready.error();
  if (request.retry && !window_.find(id, range_)) {
    Result<void> asked = co_await retries_.ask_others(id);
    if (!asked) co_return asked.error();
  }
  // It may have arrived a second time while this one waited, and be on its way, or stored, or answered.
  MENDFS_CO_TRY_VOID(check_request(request));
  std::optional<WriteWindow::Known> known = window_.find(id, range_);
  if (known && known->is_whole && !operations_.contains(id)) co_return co_await answer_stored(known->version);
  std::shared_ptr<WriteOperation> operation = operations_[id];
  if (!operation) {
    operation = operations_[id] = std::make_shared<WriteOperation>(node_.env.loop);
    operation->id = id;
    scope_.spawn(run(operation, std::move(request), std::move(data)));
  }
  co_return co_await join(std::move(operation), durable);
}

Task<Primary::Outcome> Primary::join(std::shared_ptr<WriteOperation> operation, bool durable) {
  operation->is_asked_for = true;
  operation->changed.notify_all();
  while (!operation->outcome) {
    MENDFS_CO_TRY_VOID(check_progress(*operation));
    Future<Unit> change = operation->changed.next();
    (void)co_await change.until(node_.env.loop.now() + timing::kBlockedAfter);
  }
  Outcome outcome = *operation->outcome;
  if (!outcome || !durable || operation->is_durable) co_return outcome;
  std::vector<HolderPosition> positions = outcome->holders;
  Result<std::vector<HolderPosition>> synced = co_await sync_everywhere(std::move(positions));
  // It is stored, and whoever asks again finds it: no reason to give it up.
  if (!synced) co_return Error{ErrorCode::Unavailable, synced.error().message};
  outcome->holders = std::move(*synced);
  co_return outcome;
}

/// PartlyStored when it has waited for space at another holder.
Result<void> Primary::check_progress(const WriteOperation& operation) const {
  if (operation.waits_for.empty() || node_.env.loop.now() - operation.appended_at < timing::kBlockedAfter) return {};
  for (const auto& holder : holders_) {
    const Slot slot = holder->forwarder.holder();
    if (operation.waits_for.contains(slot) && holder->forwarder.is_stuck())
      return Error{ErrorCode::PartlyStored, "the disk of dataserver " + std::to_string(slot) + " is full"};
  }
  return {};
}

/// It is on all copies already. Where in their logs nobody remembers: all that is there is made durable.
Task<Primary::Outcome> Primary::answer_stored(Version version) {
  Result<void> ready = co_await until_ready();
  if (!ready) co_return ready.error();
  std::vector<HolderPosition> ends(1 + holders_.size());
  for (std::size_t i = 0; i < ends.size(); ++i) {
    ends[i].slot = i == 0 ? node_.slot() : holders_[i - 1]->forwarder.holder();
    ends[i].position = UINT64_MAX;
  }
  Result<std::vector<HolderPosition>> synced = co_await sync_everywhere(std::move(ends));
  if (!synced) co_return synced.error();
  co_return WriteReply{version, std::move(*synced), {}};
}

Task<void> Primary::run(std::shared_ptr<WriteOperation> operation, WriteRequest request, Buffer data) {
  Result<void> applied = co_await apply(operation, &request, std::move(data));
  if (!applied) {
    finish(operation.get(), applied.error());
    co_return;
  }
  if (operation->was_stored) {
    Outcome stored = co_await answer_stored(operation->version);
    operation->is_durable = true;
    finish(operation.get(), std::move(stored));
    co_return;
  }
  if (request.durable) {
    // The other holders make it durable before they answer, at the same time.
    Result<HolderPosition> synced = co_await node_.sync(operation->positions.front().position);
    operation->is_durable = synced.ok();
  }
  co_await until_everywhere(operation.get());
  WriteReply reply{operation->version, operation->positions, {}};
  if (request.durable || request.is_first) reply.next = promise(request);
  finish(operation.get(), std::move(reply));
}

/// Then its version is committed.
Task<void> Primary::until_everywhere(WriteOperation* operation) {
  while (!operation->waits_for.empty()) {
    Future<Unit> change = operation->changed.next();
    (void)co_await change;
  }
  versions_.reached_all(operation->version);
  if (node_.is_complete(range_)) node_.store.set_committed(range_, versions_.committed());
}

void Primary::finish(WriteOperation* operation, Outcome outcome) {
  operation->outcome = std::move(outcome);
  operation->changed.notify_all();
  operations_.erase(operation->id);
}

Task<Result<void>> Primary::apply(std::shared_ptr<WriteOperation> operation, WriteRequest* request, Buffer data) {
  Result<WritePlan> plan = plan_write(*request, std::move(data));
  if (!plan) co_return plan.error();
  const BlockMutex::Lock lock = co_await blocks_.lock(request->file.inode, plan->blocks());
  const std::optional<WriteWindow::Known> seen = window_.find(request->id, range_);
  if (seen) {
    std::vector<BlockRun> blocks = plan->blocks();
    Result<bool> is_stored = co_await retries_.is_everywhere(*request, std::move(blocks), seen->version);
    if (!is_stored) co_return is_stored.error();
    if (*is_stored) {
      window_.remember_whole(request->id, range_, seen->version);
      operation->version = seen->version;
      operation->was_stored = true;
      co_return Result<void>();
    }
  }
  co_return co_await apply_locked(operation.get(), request, &*plan, LostBlocks::Refuse);
}

/// Reads what partial blocks are merged with, then appends without a wait in between, as soon as what was read is still
/// what is there.
Task<Result<void>> Primary::apply_locked(WriteOperation* operation, WriteRequest* request, const WritePlan* plan,
                                         LostBlocks lost_blocks) {
  for (;;) {
    std::vector<OldBlock> old_blocks;
    for (const PlannedRun& run : plan->runs) {
      if (!run.partial) continue;
      FileRef file = request->file;
      Result<OldBlock> old = co_await old_blocks_.read(std::move(file), run.blocks);
      if (!old) co_return old.error();
      if (old->is_lost && lost_blocks == LostBlocks::Refuse)
        co_return Error{ErrorCode::Io, "part of a block of which no good copy is left"};
      old_blocks.push_back(std::move(*old));
    }
    // From here to the append nothing waits.
    MENDFS_CO_TRY_VOID(check_request(*request));
    MENDFS_CO_TRY_VOID(check_ready());
    MENDFS_CO_TRY_VOID(node_.admit_cuts(request->file));
    bool unchanged = true;
    auto old = old_blocks.begin();
    for (const PlannedRun& run : plan->runs) {
      if (!run.partial) continue;
      MENDFS_CO_TRY(const bool same, old_blocks_.is_unchanged(request->file.inode, run.blocks, *old++));
      unchanged = unchanged && same;
    }
    if (!unchanged) continue;
    promises_.take_back(request->file.inode, request->id.session);
    const Version version = versions_.give();
    const Result<std::vector<Run>> runs = append(operation, *request, *plan, old_blocks, version);
    if (!runs) versions_.reached_all(version);
    if (!runs) co_return runs.error();
    forward(*request, *runs);
    co_return Result<void>();
  }
}

Result<std::vector<Run>> Primary::append(WriteOperation* operation, const WriteRequest& request, const WritePlan& plan,
                                         const std::vector<OldBlock>& old_blocks, Version version) {
  RunHeader header;
  header.inode = request.file.inode;
  header.layout = request.file.layout;
  header.copy = node_.copy_of(range_, node_.slot());
  header.cut = request.file.cuts.number();
  header.writer = request.id;
  header.version = version;
  std::vector<Buffer> old_bytes;
  for (const OldBlock& old : old_blocks) old_bytes.push_back(old.bytes);
  std::vector<Run> runs = make_runs(plan, header, old_bytes);
  for (const OldBlock& old : old_blocks) {
    if (!old.is_lost) continue;
    // Of a plan that only writes anew: a run for each.
    Run& lost = runs.at(&old - old_blocks.data());
    lost.header.kind = RunKind::Lost;
  }
  const Result<void> has_space = check_space();
  Result<store::Position> appended =
      has_space ? node_.store.append(runs, store::SpaceUse::Normal) : Result<store::Position>(has_space.error());
  if (!appended) {
    node_.stop_if_store_failed(appended.error());
    return appended.error();
  }
  window_.remember_whole(request.id, range_, version);
  operation->version = version;
  operation->appended_at = node_.env.loop.now();
  operation->positions.push_back(node_.position_here(*appended));
  for (const auto& holder : holders_) operation->waits_for.insert(holder->forwarder.holder());
  return runs;
}

/// To all holders that may not have it yet.
void Primary::forward(const WriteRequest& request, const std::vector<Run>& runs) {
  const std::uint64_t entry_id = next_entry_id_++;
  if (!holders_.empty()) appended_.emplace(entry_id, operations_.at(request.id));
  for (const auto& holder : holders_) {
    ForwardQueue::Entry entry;
    entry.id = entry_id;
    entry.writer = request.id;
    entry.answered_below = request.answered_below;
    entry.durable = request.durable;
    entry.cuts = request.file.cuts;
    entry.runs = runs;
    holder->forwarder.add(std::move(entry));
  }
}

/// A write that was never acknowledged had reached `source`, and is here now. The others would not ask for it.
void Primary::pass_on(const Run& run, Slot source) {
  const Result<store::FileCuts> known = node_.store.cuts(run.header.inode);
  if (!known || run.header.kind == RunKind::Lost) return;
  const ForwardQueue::Entry entry{
      .id = next_entry_id_++, .writer = run.header.writer, .cuts = known->cuts, .runs = {run}};
  for (const auto& holder : holders_)
    if (holder->forwarder.holder() != source) holder->forwarder.add(entry);
}

Result<void> Primary::check_space() {
  for (const auto& holder : holders_) {
    if (holder->forwarder.is_full())
      return Error{ErrorCode::NoSpace,
                   "the disk of dataserver " + std::to_string(holder->forwarder.holder()) + " is full"};
    if (holder->forwarder.data_size() > timing::kForwardBytesMax)
      return Error{ErrorCode::Unavailable,
                   "too much is waiting for dataserver " + std::to_string(holder->forwarder.holder())};
  }
  return {};
}

void Primary::on_delivered(std::uint64_t entry_id, const HolderPosition& position) {
  auto found = appended_.find(entry_id);
  if (found == appended_.end()) return;
  WriteOperation& operation = *found->second;
  operation.waits_for.erase(position.slot);
  operation.positions.push_back(position);
  operation.changed.notify_all();
  if (operation.waits_for.empty()) appended_.erase(found);
}

Primary::Blocked Primary::blocked() const {
  Blocked blocked;
  const Time now = node_.env.loop.now();
  for (const auto& [id, operation] : appended_) {
    const Duration waited = now - operation->appended_at;
    if (waited < timing::kBlockedAfter || operation->waits_for.empty()) continue;
    blocked.count += 1;
    if (waited > blocked.longest) {
      blocked.longest = waited;
      blocked.on = *operation->waits_for.begin();
    }
  }
  // Or writes do not even begin.
  for (const auto& holder : holders_) {
    const Duration waited = now - begun_;
    if (holder->handshake.was_done() || waited < timing::kBlockedAfter || waited <= blocked.longest) continue;
    blocked.longest = waited;
    blocked.on = holder->forwarder.holder();
  }
  return blocked;
}

}  // namespace mendfs::replication
