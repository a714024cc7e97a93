#include "dataserver/replication/replica.h"

#include <utility>

#include "base/rare.h"
#include "dataserver/replication/base/incoming.h"
#include "dataserver/replication/base/licence.h"
#include "dataserver/replication/base/write_window.h"
#include "dataserver/replication/primary/direct_writes.h"
#include "dataserver/replication/primary/primaries.h"
#include "dataserver/replication/reader.h"
#include "dataserver/replication/repair/repairer.h"
#include "env/future.h"
#include "protocol/common/timing.h"

namespace mendfs::replication {

using namespace protocol;

class Replica::Impl {
 public:
  Impl(Env& env, store::BlockStore& store, std::function<void(Error)> stop)
      : node(env, store, std::move(stop)),
        repairer(node,
                 [this](Range range, const Run& run, Slot source) {
                   if (const std::shared_ptr<Primary> primary = primaries.find(range))
                     primary->pass_on_repaired(run, source);
                 }),
        reader(node, licence),
        primaries(node, window, repairer, licence),
        direct_writes(node, window, licence, primaries) {
    window.load(store.recovery().blob);
    for (const store::SeenWrite& write : store.recovery().writes)
      window.remember_seen(write.writer, write.range, write.version);
    store.set_flush_blob([this] { return window.save(); });
    scope.spawn(run_housekeeping());
  }
  ~Impl() { node.store.set_flush_blob({}); }

  ServedTask<AuditRequest> audit(AuditRequest request, Caller caller);
  ServedTask<RepairRequest> repair(RepairRequest request, Caller caller);
  Task<Result<void>> mend_former_layers(FileRef file, std::vector<BlockRun> runs, Finder finder);
  ServedTask<SyncRequest> sync(SyncRequest request, Caller caller);
  ServedTask<ForwardRequest> forward(ForwardRequest request, Buffer data, Caller caller);
  Result<store::Position> store_forwarded(const ForwardRequest& request, std::vector<Run> runs);
  ServedTask<HandshakeRequest> handshake(HandshakeRequest request, Caller caller);
  Task<Result<void>> record_cuts(std::vector<CutRecord> records, bool frees_space);
  Task<void> run_housekeeping();

  Node node;
  WriteWindow window;
  Repairer repairer;
  Licence licence;
  Reader reader;
  Primaries primaries;
  DirectWrites direct_writes;
  Scope scope;
};

namespace {

/// The scrub has no session.
Finder finder_of(const Caller& caller) {
  if (caller.role == Role::Client) return {"read", caller.session};
  return {caller.session.is_zero() ? "scrub" : "tool"};
}

/// A request from another dataserver, about a range that both hold and it is primary of.
Result<void> check_primary(const Node& node, const Caller& caller, std::uint64_t lists, Range range) {
  MENDFS_TRY_VOID(node.check_lists(lists));
  if (!node.holds(range)) return Error{ErrorCode::Refused, "a placement group that this server holds no copy of"};
  if (caller.role != Role::Dataserver || caller.from_slot != node.list(range)->primary() || node.is_primary(range))
    return Error{ErrorCode::Refused, "only the primary of a placement group may do that"};
  return {};
}

/// Until the metaserver knows that this store has been in use, it takes an emptied one for a new one.
Result<void> check_confirmed(const Node& node) {
  if (node.store.superblock().term_confirmed != 0) return {};
  return Error{ErrorCode::Unavailable, "this dataserver has no confirmed term yet"};
}

/// Whether this server has all of a range that there is, and the sender means the same holders.
Result<void> check_has_all(const Node& node, std::uint64_t lists, Range range) {
  MENDFS_TRY_VOID(node.check_lists(lists));
  MENDFS_TRY_VOID(node.check_knows_list(lists, range));
  if (!node.holds(range)) return Error{ErrorCode::Unavailable, "this dataserver holds no copy of the placement group"};
  const Completeness completeness = node.completeness(range);
  if (completeness == Completeness::Complete || completeness == Completeness::NoSource) return {};
  return Error{ErrorCode::Unavailable, "catching up with the other replicas"};
}

/// From another holder of the range, about blocks of one file.
Result<void> check_anew(const Node& node, const Caller& caller, const WriteAnewRequest& request) {
  MENDFS_TRY_VOID(node.check_lists(request.lists));
  const HolderList* list = node.list(request.range);
  if (caller.role != Role::Dataserver || list == nullptr || !list->has(caller.from_slot))
    return Error{ErrorCode::Refused, "only a replica of the placement group may do that"};
  if (request.runs.empty()) return Error{ErrorCode::Malformed, "nothing to write anew"};
  std::uint64_t block_count = 0;
  for (const RunSummary& run : request.runs) {
    MENDFS_TRY_VOID(check_listed(node, request.range, run.header));
    if (run.header.inode != request.runs.front().header.inode)
      return Error{ErrorCode::Malformed, "blocks of several files"};
    block_count += run.header.blocks.count;
  }
  if (block_count > WriteAnewRequest::kBlocksMax)
    return Error{ErrorCode::Malformed, "too many blocks to write anew at once"};
  return {};
}

}  // namespace

Replica::Replica(Env& env, store::BlockStore& store, std::function<void(Error)> stop)
    : impl_(std::make_unique<Impl>(env, store, std::move(stop))) {}
Replica::~Replica() = default;

void Replica::join_ring() {
  if (impl_->node.joined()) return;
  impl_->node.join_ring();
  follow_lists(impl_->node.ranges());
}
void Replica::follow_lists(const std::vector<Range>& changed) {
  // Whoever joins later begins with the newest.
  if (impl_->node.joined()) impl_->primaries.follow_lists(changed);
}
void Replica::confirm_term(std::uint64_t term) {
  impl_->licence.confirm_start();
  impl_->primaries.confirm_term(term);
}
void Replica::grant_writes_until(Time until) {
  if (!impl_->licence.is_fresh(impl_->node.env.loop.now())) impl_->node.changed.notify_all();
  impl_->licence.grant_until(until);
  impl_->node.restore_known_until = until;
}
void Replica::fence(const SessionId& session) {
  impl_->licence.fence(session);
  impl_->window.forget(session);
}
Node& Replica::node() { return impl_->node; }
const DamageLog& Replica::events() const { return impl_->repairer.events(); }
DamageLog& Replica::events() { return impl_->repairer.events(); }

Task<Result<void>> Replica::record_cuts(std::vector<CutRecord> records, bool frees_space) {
  impl_->node.store.clients().record();
  return impl_->record_cuts(std::move(records), frees_space);
}

Result<std::vector<std::uint64_t>> Replica::extents(const std::vector<FileRef>& files) {
  std::vector<std::uint64_t> sizes;
  for (const FileRef& file : files) {
    MENDFS_TRY(const std::uint64_t size, impl_->reader.extent(file));
    sizes.push_back(size);
  }
  return sizes;
}

Result<std::uint64_t> Replica::first_gap(const FileRef& file, std::uint64_t from) {
  return impl_->reader.first_gap(file, from);
}

Task<Result<std::vector<Range>>> Replica::settle(Layout layout, std::uint64_t lists) {
  return impl_->primaries.settle(layout, lists);
}

Task<Result<MergePieceReply>> Replica::merge_piece(MergePieceRequest request) {
  MENDFS_CO_TRY_VOID(impl_->node.check_file(request.layers));
  const BlockRun first{request.first, request.layers.layout.striping(), 1};
  MENDFS_CO_TRY(const Range range, impl_->node.check_blocks(request.layers, first));
  const std::shared_ptr<Primary> primary = impl_->primaries.find(range);
  if (!primary) co_return Error{ErrorCode::Unavailable, "another dataserver is the primary of the placement group"};
  co_return co_await primary->merger().merge_piece(std::move(request));
}

ReplicaStatus Replica::status() const {
  const BlockedWrites blocked = impl_->primaries.blocked();
  ReplicaStatus status;
  status.writes_blocked = blocked.count;
  status.blocked_on = blocked.on;
  status.blocked_ms =
      static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(blocked.longest).count());
  status.blocks_mended = impl_->node.blocks_mended;
  status.takes_writes = impl_->primaries.take_writes();
  return status;
}

Result<HelloReply> Replica::on_hello(const HelloRequest& request) {
  const store::Superblock& self = impl_->node.store.superblock();
  if (!self.adopted || !impl_->node.joined())
    return Error{ErrorCode::Unavailable, "this dataserver belongs to no cluster yet"};
  if (request.cluster != self.cluster) return Error{ErrorCode::Refused, "this dataserver belongs to another cluster"};
  // Only a dataserver of the caller's filesystem knows that filesystem's level.
  if (request.known_level < level_in_use())
    return Error{ErrorCode::Refused, "the filesystem has format version " + std::to_string(level_in_use()) +
                                         ", which the caller does not know: install the newer version of mendfs"};
  if (request.ring != self.ring) return Error{ErrorCode::Refused, "this dataserver has another first stripe set"};
  if (request.to_slot != self.slot)
    return Error{ErrorCode::Refused,
                 "this is dataserver " + std::to_string(self.slot) + ", not " + std::to_string(request.to_slot)};
  if (request.role == Role::Dataserver && request.from_slot >= self.addresses.size())
    return Error{ErrorCode::Unavailable, "a dataserver that this one has not heard of yet"};
  return HelloReply{self.generation, impl_->primaries.term()};
}

ServedTask<WriteRequest> Replica::serve(WriteRequest request, Buffer data, Caller) {
  impl_->node.store.clients().record();
  co_await impl_->node.metadata_guard().before_write();
  MENDFS_CO_TRY(const std::shared_ptr<Primary> primary, impl_->primaries.find(request));
  const std::uint64_t epoch = request.file.epoch;
  MENDFS_CO_TRY(WriteReply reply, co_await primary->write(std::move(request), std::move(data)));
  // It may have waited for the other holders through a restore that did not ask this server, and so lacks its layer.
  MENDFS_CO_TRY_VOID(impl_->node.check_after_restore(epoch));
  Served<WriteRequest> answer;
  answer.reply = std::move(reply);
  co_return answer;
}
ServedTask<DirectWriteRequest> Replica::serve(DirectWriteRequest request, Buffer data, Caller) {
  impl_->node.store.clients().record();
  return impl_->direct_writes.write(std::move(request), std::move(data));
}
ServedTask<ReadRequest> Replica::serve(ReadRequest request, Buffer, Caller caller) {
  if (caller.role == Role::Client) impl_->node.store.clients().record();
  return impl_->reader.read(std::move(request), caller.role);
}
ServedTask<AuditRequest> Replica::serve(AuditRequest request, Buffer, Caller caller) {
  return impl_->audit(std::move(request), caller);
}
ServedTask<MapRequest> Replica::serve(MapRequest request, Buffer, Caller) {
  return impl_->reader.map(std::move(request));
}
ServedTask<RepairRequest> Replica::serve(RepairRequest request, Buffer, Caller caller) {
  return impl_->repair(std::move(request), caller);
}
ServedTask<SyncRequest> Replica::serve(SyncRequest request, Buffer, Caller caller) {
  return impl_->sync(std::move(request), caller);
}
ServedTask<ForwardRequest> Replica::serve(ForwardRequest request, Buffer data, Caller caller) {
  impl_->node.store.clients().record();
  return impl_->forward(std::move(request), std::move(data), caller);
}
ServedTask<FetchRequest> Replica::serve(FetchRequest request, Buffer, Caller caller) {
  // A primary takes no writes during its handshake.
  const bool is_primary = check_primary(impl_->node, caller, request.lists, request.range).ok();
  return impl_->reader.fetch(std::move(request), is_primary);
}
ServedTask<ListRequest> Replica::serve(ListRequest request, Buffer, Caller caller) {
  if (check_primary(impl_->node, caller, request.lists, request.range))
    impl_->licence.withdraw_promises(request.range, request.withdrawn);
  return impl_->reader.list(std::move(request));
}
ServedTask<HandshakeRequest> Replica::serve(HandshakeRequest request, Buffer, Caller caller) {
  return impl_->handshake(std::move(request), caller);
}
ServedTask<AskWriteRequest> Replica::serve(AskWriteRequest request, Buffer, Caller) {
  MENDFS_CO_TRY_VOID(impl_->node.check_lists(request.lists));
  const std::optional<WriteWindow::Known> known = impl_->window.find(request.id, request.range);
  Served<AskWriteRequest> answer;
  answer.reply.known = known.has_value();
  if (known) answer.reply.version = known->version;
  co_return answer;
}

ServedTask<WriteAnewRequest> Replica::serve(WriteAnewRequest request, Buffer, Caller caller) {
  MENDFS_CO_TRY_VOID(check_anew(impl_->node, caller, request));
  const std::shared_ptr<Primary> primary = impl_->primaries.find(request.range);
  if (!primary) co_return Error{ErrorCode::Unavailable, "another dataserver is the primary of the placement group"};
  MENDFS_CO_TRY_VOID(co_await primary->rollback().write_anew(std::move(request)));
  co_return Served<WriteAnewRequest>();
}

ServedTask<OfferRequest> Replica::serve(OfferRequest request, Buffer data, Caller caller) {
  if (caller.role != Role::Dataserver) co_return Error{ErrorCode::Refused, "only a dataserver may offer blocks"};
  MENDFS_CO_TRY_VOID(co_await impl_->repairer.take_offer(std::move(request), std::move(data), caller.from_slot));
  co_return Served<OfferRequest>();
}

Error Replica::on_error(const Error& error) { return impl_->node.answer_for(error); }

ServedTask<AuditRequest> Replica::Impl::audit(AuditRequest request, Caller caller) {
  std::vector<AuditFile> files = request.files;
  Result<Served<AuditRequest>> answer = co_await reader.audit(std::move(request));
  for (std::size_t i = 0; answer && i < files.size(); ++i) {
    if (answer->reply.files[i].is_known) continue;
    // Of blocks that this server does not hold, there is nothing to check.
    (void)co_await mend_former_layers(std::move(files[i].file), std::move(files[i].blocks), finder_of(caller));
  }
  co_return answer;
}

/// The file was cut, or has other layers than when it was read. So the reader cannot compare these blocks any more, and
/// does not ask again. But most of them are still in use: this server verifies them by itself.
Task<Result<void>> Replica::Impl::mend_former_layers(FileRef file, std::vector<BlockRun> runs, Finder finder) {
  MENDFS_CO_TRY_VOID(node.check_file(file));
  for (std::uint32_t layer = 0; layer < file.layer_count(); ++layer) {
    const InodeNumber number = file.number_of(layer);
    MENDFS_CO_TRY(const store::FileCuts known, node.store.cuts(number));
    if (known.deleted) continue;
    for (const BlockRun& blocks : runs) {
      MENDFS_CO_TRY_VOID(node.check_blocks(file, blocks));
      MENDFS_CO_TRY(const std::vector<store::ReadPiece> pieces,
                    node.checked(co_await node.store.read(number, blocks, store::ReadWhat::VerifiedDigests)));
      for (const store::ReadPiece& piece : pieces) {
        if (piece.state != BlockState::Bad && piece.state != BlockState::Lost) continue;
        rare_branch<"repair: a file has changed since a damaged block of it was read">();
        MENDFS_CO_TRY(const Range range, node.check_blocks(file, piece.blocks));
        MENDFS_CO_TRY_VOID(co_await repairer.repair(number, range, piece.blocks, finder));
      }
    }
  }
  co_return Result<void>();
}

ServedTask<RepairRequest> Replica::Impl::repair(RepairRequest request, Caller caller) {
  MENDFS_CO_TRY_VOID(node.check_file(request.file));
  std::uint64_t block_count = 0;
  for (const BlockRun& blocks : request.blocks) {
    MENDFS_CO_TRY_VOID(node.check_blocks(request.file, blocks));
    block_count += blocks.count;
  }
  if (block_count > Repairer::kBlocksMax) co_return Error{ErrorCode::Malformed, "too many blocks to repair at once"};
  const Finder finder = finder_of(caller);
  const Result<void> admitted = node.admit_cuts(request.file);
  if (admitted.code() == ErrorCode::Stale || admitted.code() == ErrorCode::StaleHandle)
    MENDFS_CO_TRY_VOID(co_await mend_former_layers(request.file, request.blocks, finder));
  if (!admitted) co_return admitted.error();
  Served<RepairRequest> answer;
  for (const BlockRun& blocks : request.blocks) {
    MENDFS_CO_TRY(const std::uint64_t repaired, co_await repairer.repair_layers(request.file, blocks, finder));
    answer.reply.repaired += repaired;
  }
  co_return answer;
}

ServedTask<SyncRequest> Replica::Impl::sync(SyncRequest request, Caller caller) {
  // An old copy of the store still has the boot under which it took the writes that it lacks.
  if (caller.role == Role::Client || request.range) MENDFS_CO_TRY_VOID(licence.check_was_granted());
  for (Range range : node.ranges()) {
    // What was acknowledged before the reboot may not be here again yet. A client sees that by the boot, and asks for
    // the ranges of its file: others may be without a source for long.
    const bool is_catching_up = node.completeness(range) == Completeness::Behind && !node.has_returned(range);
    // Position 0 vouches for no write. A primary asks for it to learn whether this disk is still full, and would go on
    // refusing writes without an answer.
    if (is_catching_up && caller.role != Role::Client && request.position > 0)
      co_return Error{ErrorCode::Unavailable, "catching up with the other replicas after a reboot"};
  }
  Served<SyncRequest> answer;
  MENDFS_CO_TRY(answer.reply.durable, co_await node.sync(request.position));
  answer.reply.earlier = node.store.superblock().earlier;
  if (request.range) {
    MENDFS_CO_TRY_VOID(check_has_all(node, request.lists, *request.range));
    answer.reply.lost_below = node.lost_below(*request.range);
  }
  co_return answer;
}

ServedTask<ForwardRequest> Replica::Impl::forward(ForwardRequest request, Buffer data, Caller caller) {
  co_await node.metadata_guard().before_write();
  MENDFS_CO_TRY_VOID(check_primary(node, caller, request.lists, request.range));
  if (request.term < node.refused_below(request.range))
    co_return Error{ErrorCode::Refused, "a forward of an earlier term"};
  MENDFS_CO_TRY_VOID(check_confirmed(node));
  MENDFS_CO_TRY_VOID(licence.check_start_confirmed());
  if (request.runs.empty()) co_return Error{ErrorCode::Malformed, "a forward of nothing"};
  std::vector<RunSummary> summaries = std::move(request.runs);
  MENDFS_CO_TRY(std::vector<Run> runs, take_runs(node, request.range, std::move(summaries), data));
  const bool drops = runs.front().header.kind == RunKind::Unwritten;
  const Result<store::Position> stored = node.checked(store_forwarded(request, std::move(runs)));
  if (!stored) co_return stored.error();
  data = Buffer();  // whatever it lies in is of use to others before the answer leaves
  if (node.store.is_compaction_behind())
    co_await node.store.wait_for_compaction();
  else if (drops)
    co_await node.store.free_dropped();
  if (request.durable) {
    Result<HolderPosition> synced = co_await node.sync(*stored);
    if (!synced) co_return synced.error();
  }
  Served<ForwardRequest> answer;
  answer.reply = node.position_here(*stored);
  co_return answer;
}

Result<store::Position> Replica::Impl::store_forwarded(const ForwardRequest& request, std::vector<Run> runs) {
  const InodeNumber inode = runs.front().header.inode;
  for (const Run& run : runs)
    if (run.header.inode != inode) return Error{ErrorCode::Malformed, "a forward about two files"};
  MENDFS_TRY(const store::FileCuts known, node.store.cuts(inode));
  if (!known.deleted) {
    if (request.file) MENDFS_TRY_VOID(node.store.add_cuts(records_of(*request.file)));
    CutList cuts = known.cuts;
    if (cuts.merge(request.cuts)) MENDFS_TRY_VOID(node.store.add_cuts({inode, cuts, false}));
    MENDFS_TRY_VOID(node.store.append(runs, store::SpaceUse::Copies));
  }
  for (const Run& run : runs) {
    const WriteId& writer = run.header.writer;
    // What a handshake brings may be only some of a write.
    if (request.durable)
      window.remember_whole(writer, request.range, run.header.version);
    else
      window.remember_seen(writer, request.range, run.header.version);
    window.forget_below(writer.session, request.answered_below);
  }
  // Its promise that all up to `committed` is here does not reach back behind a reboot, a wipe or an old copy.
  if (node.is_complete(request.range) && licence.check_was_granted())
    node.store.set_committed(request.range, request.committed);
  return node.store.position();
}

ServedTask<HandshakeRequest> Replica::Impl::handshake(HandshakeRequest request, Caller caller) {
  // A new primary may have heard of its list first. Writes wait for the answer.
  const Time deadline = node.env.loop.now() + timing::kReadyWait;
  while (!node.check_lists(request.lists) && node.env.loop.now() < deadline) {
    Future<Unit> change = node.changed.next();
    (void)co_await change.until(deadline);
  }
  MENDFS_CO_TRY_VOID(check_primary(node, caller, request.lists, request.range));
  store::RangeState* state = node.store.superblock().range_state(request.range);
  if (state == nullptr)
    co_return Error{ErrorCode::Unavailable, "this dataserver has no copy of the placement group yet"};
  if (request.term < node.refused_below(request.range))
    co_return Error{ErrorCode::Refused, "a handshake of an earlier term"};
  MENDFS_CO_TRY_VOID(check_confirmed(node));
  // A list was saved before it was heeded, and its number refuses lower terms by itself (Node::refused_below).
  if (request.term > node.list_number(request.range)) {
    // Also if it is known already: another request may have changed it and still be saving.
    state->refused_below = request.term;
    MENDFS_CO_TRY_VOID(node.checked(co_await node.store.save_superblock()));
  }
  // The lists may have changed meanwhile, and with them the ranges that this server has.
  MENDFS_CO_TRY_VOID(check_primary(node, caller, request.lists, request.range));
  state = node.store.superblock().range_state(request.range);
  if (state == nullptr)
    co_return Error{ErrorCode::Unavailable, "this dataserver has no copy of the placement group any more"};
  const Completeness completeness = node.completeness(request.range);
  Served<HandshakeRequest> answer;
  answer.reply.watermark = node.store.watermark(request.range);
  answer.reply.newest = node.store.newest(request.range);
  answer.reply.returned = state->returned;
  answer.reply.complete =
      completeness == Completeness::Complete || (completeness == Completeness::Behind && !state->returned);
  answer.reply.generation = node.store.generation();
  answer.reply.boot = node.store.boot();
  co_return answer;
}

Task<Result<void>> Replica::Impl::record_cuts(std::vector<CutRecord> records, bool frees_space) {
  Result<store::Position> recorded = node.store.add_cuts(records, frees_space);
  if (!recorded) {
    node.stop_if_store_failed(recorded.error());
    co_return recorded.error();
  }
  Result<HolderPosition> synced = co_await node.sync(UINT64_MAX);
  if (!synced) co_return synced.error();
  co_return Result<void>();
}

/// Nothing stays un-synced for longer than kDataSyncEvery.
Task<void> Replica::Impl::run_housekeeping() {
  for (;;) {
    co_await sleep_for(node.env.loop, timing::kDataSyncEvery / 2);
    // A signal keeps a place for each waiter until it is next given, also for those whose time is up.
    node.changed.notify_all();
    node.metadata_guard().look();
    (void)co_await node.sync(UINT64_MAX);
  }
}

}  // namespace mendfs::replication
