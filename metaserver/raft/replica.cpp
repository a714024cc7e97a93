#include "metaserver/raft/replica.h"

#include <utility>

#include "base/page_size.h"
#include "base/rare.h"

namespace mendfs::raft {
namespace {

/// A full disk is tried again after this.
constexpr auto kStoreAgainAfter = std::chrono::milliseconds(200);
/// A member with more entries to apply pauses before each store, like one with a slow disk. Else it could fall behind
/// without bound, and would take that long to serve once it leads. The pause is too short to disturb an election.
constexpr Index kBacklogMax = 1024;
constexpr auto kBacklogPause = std::chrono::milliseconds(100);

Options with_id(Options options, const MemberId& id) {
  options.self = id;
  return options;
}

Raft::Restored observed(const Replica::World& world, Raft::Restored restored) {
  if (world.observer != nullptr) world.observer->on_start(world.store, restored);
  return restored;
}

}  // namespace

Replica::Replica(World world, Options options, Raft::Restored restored)
    : world_(std::move(world)),
      raft_(with_id(options, world_.store.id()), observed(world_, std::move(restored)), world_.random,
            world_.loop.now()),
      storing_(world_.loop),
      backlog_ended_(world_.loop) {
  wake_at(world_.loop.now());
}

Replica::~Replica() {
  if (timer_) world_.loop.cancel(*timer_);
}

void Replica::receive(Message message) {
  raft_.pass_time(world_.loop.now());
  raft_.receive(std::move(message));
  drive();
}

Task<Result<void>> Replica::make_room(std::vector<std::size_t> sizes) {
  const Mutex::Lock lock = co_await storing_.lock();
  co_return co_await world_.store.make_room(std::move(sizes));
}

Result<Index> Replica::propose(std::vector<std::string> commands) {
  raft_.pass_time(world_.loop.now());
  Result<Index> index = raft_.propose(std::move(commands));
  drive();
  return index;
}

Task<Result<void>> Replica::read(Proof proof) {
  raft_.pass_time(world_.loop.now());
  if (has_failed_) co_return Error{ErrorCode::Unavailable, "this metaserver has stopped"};
  MENDFS_CO_TRY_VOID(raft_.read(++read_count_, proof));
  auto [promise, future] = make_promise<Result<void>>(world_.loop);
  reads_.emplace(read_count_, promise);
  drive();
  co_return co_await future;
}

Result<void> Replica::ask(const std::function<Result<void>(Raft&)>& ask) {
  raft_.pass_time(world_.loop.now());
  Result<void> answer = ask(raft_);
  drive();
  return answer;
}

/// Whoever calls from within what this does is served after it, so that everything happens in order.
void Replica::drive() {
  has_news_ = true;
  if (is_driving_ || has_failed_) return;
  is_driving_ = true;
  while (std::exchange(has_news_, false)) {
    raft_.pass_time(world_.loop.now());
    act(raft_.take());
  }
  is_driving_ = false;
  wake_at(raft_.next_time());
}

void Replica::act(Output output) {
  if (world_.observer != nullptr) world_.observer->on_output(raft_, output);
  for (Message& message : output.messages) world_.send(std::move(message));
  for (Store& store : output.stores) stores_.push_back(std::move(store));
  if (!is_storing_ && !stores_.empty()) scope_.spawn(store());
  if (!output.apply.entries.empty()) apply(std::move(output.apply));
  // A leader that serves has acknowledged nothing of its backlog, so reads and heartbeats need not wait for the disk.
  if (!due_standing_)
    answer_reads(output.reads);
  else
    backlog_.back().reads.insert(backlog_.back().reads.end(), output.reads.begin(), output.reads.end());
  if (output.standing) tell_standing(*output.standing);
  for (const EntriesWanted& wanted : output.entries_wanted) {
    Result<std::vector<Entry>> entries = world_.store.read(wanted.first, wanted.last);
    if (!entries.ok()) return fail(entries.error());
    // None: the log is just being trimmed. To ask again at once would keep the loop from that.
    has_news_ = has_news_ || !entries->empty();
    raft_.entries_read(wanted.member, wanted.first, std::move(*entries));
  }
  for (const PieceWanted& wanted : output.pieces_wanted)
    if (awaiting_piece_.insert(wanted.member).second) piece_reads_.spawn(send_piece(wanted));
}

/// Raft asks again for a piece that does not come, and drops one that it no longer wants.
Task<void> Replica::send_piece(PieceWanted wanted) {
  Result<Raft::SnapshotPiece> piece = co_await world_.machine.read_piece(wanted);
  awaiting_piece_.erase(wanted.member);
  if (!piece.ok()) co_return;
  raft_.pass_time(world_.loop.now());
  raft_.piece_read(wanted.member, std::move(*piece));
  drive();
}

void Replica::apply(Apply committed) {
  if (!backlog_.empty()) return backlog_.push_back({std::move(committed)});
  Apply rest = world_.machine.apply(std::move(committed));
  if (rest.entries.empty()) return;
  backlog_.push_back({std::move(rest)});
  scope_.spawn(apply_backlog());
}

/// Raft goes on meanwhile, so the others hear this member, however long its disk takes.
Task<void> Replica::apply_backlog() {
  rare_branch<"raft: an entry waits for the disk">();
  for (bool needs_disk = true; !backlog_.empty();) {
    Task<void> pause = needs_disk ? world_.machine.load() : turn_for_long(world_.loop);
    co_await std::move(pause);
    Apply& first = backlog_.front().entries;
    first = world_.machine.apply(std::move(first));
    needs_disk = !first.entries.empty();
    if (needs_disk) continue;
    answer_reads(backlog_.front().reads);
    backlog_.pop_front();
  }
  backlog_ended_.notify_all();
  if (const std::optional<Standing> standing = std::exchange(due_standing_, std::nullopt))
    world_.machine.on_standing(*standing);
}

Index Replica::backlog_size() const {
  if (backlog_.empty()) return 0;
  return backlog_.back().entries.first + backlog_.back().entries.entries.size() - backlog_.front().entries.first;
}

/// A new leader serves only when it has applied all that earlier leaders have left.
void Replica::tell_standing(Standing standing) {
  refuse_reads("another metaserver leads, or none");
  due_standing_.reset();
  if (standing.leads && !backlog_.empty()) {
    rare_branch<"raft: a new leader waits for its disk">();
    due_standing_ = standing;
    standing.leads = false;
  }
  world_.machine.on_standing(standing);
}

void Replica::answer_reads(const std::vector<std::uint64_t>& ids) {
  for (const std::uint64_t id : ids) {
    const auto read = reads_.find(id);
    if (read == reads_.end()) continue;
    read->second.set(Result<void>());
    reads_.erase(read);
  }
}

void Replica::refuse_reads(const std::string& why) {
  for (auto& [id, promise] : std::exchange(reads_, {})) promise.set(Error{ErrorCode::Unavailable, why});
}

void Replica::wake_at(Time when) {
  if (timer_ && timer_at_ <= when) return;
  if (timer_) world_.loop.cancel(*timer_);
  timer_at_ = when;
  timer_ = world_.loop.call_at(when, [this] {
    timer_.reset();
    drive();
  });
}

Task<void> Replica::store() {
  is_storing_ = true;
  while (!stores_.empty()) {
    if (backlog_size() > page_size(kBacklogMax)) {
      auto ended = backlog_ended_.next();
      (void)co_await ended.until(world_.loop.now() + kBacklogPause);
    }
    std::vector<Store> batch = std::exchange(stores_, {});
    const std::uint64_t number = batch.back().number;
    const Result<void> done = co_await perform(std::move(batch));
    if (!done.ok()) {
      fail(done.error());
      co_return;
    }
    if (world_.observer != nullptr) world_.observer->on_stored(number);
    raft_.pass_time(world_.loop.now());
    raft_.stored(number);
    drive();
  }
  is_storing_ = false;
}

Task<Result<void>> Replica::perform(std::vector<Store> batch) {
  std::vector<Store> together;  // these share a sync
  for (Store& store : batch) {
    if (store.piece) MENDFS_CO_TRY_VOID(world_.machine.write_piece(std::move(*store.piece)));
    std::optional<SnapshotMark> installed = store.install;
    together.push_back(std::move(store));
    if (!installed) continue;
    // These entries belong to the state that is about to go. Raft gives out no others until this store is done.
    while (!backlog_.empty()) (void)co_await backlog_ended_.next();
    MENDFS_CO_TRY_VOID(co_await world_.machine.sync_pieces());
    MENDFS_CO_TRY_VOID(co_await save(std::exchange(together, {})));
    // A former leader may still be reading the old state.
    piece_reads_.cancel_all();
    awaiting_piece_.clear();
    MENDFS_CO_TRY_VOID(co_await world_.machine.install(std::move(*installed)));
  }
  co_return co_await save(std::move(together));
}

/// On a full disk this waits for space, and the member acknowledges nothing meanwhile. trim() can make space between
/// two attempts. A sync that finds no space waits while it holds `storing_`, so the log cannot be trimmed then.
Task<Result<void>> Replica::save(std::vector<Store> stores) {
  for (;;) {
    const Result<void> done = co_await try_to_save(stores);
    if (done.code() != ErrorCode::NoSpace) co_return done;
    co_await sleep_for(world_.loop, kStoreAgainAfter);
  }
}

Task<Result<void>> Replica::try_to_save(std::vector<Store>& stores) {
  const Mutex::Lock lock = co_await storing_.lock();
  co_return co_await world_.store.perform(stores);
}

Task<Result<void>> Replica::trim(Index through) {
  const Mutex::Lock lock = co_await storing_.lock();
  if (through < raft_.status().first) co_return Result<void>();  // a snapshot was faster
  SnapshotMark base = raft_.mark_at(through);
  MENDFS_CO_TRY_VOID(co_await world_.store.trim(std::move(base)));
  if (through >= raft_.status().first) raft_.trimmed(through);
  co_return Result<void>();
}

void Replica::fail(const Error& error) {
  if (std::exchange(has_failed_, true)) return;
  refuse_reads("this metaserver has stopped: " + error.message);
  world_.machine.on_failure(error);
}

}  // namespace mendfs::raft
