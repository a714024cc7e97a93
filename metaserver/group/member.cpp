#include "metaserver/group/member.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "metaserver/group/restore.h"

namespace mendfs::metaserver {
namespace {

/// Whoever is further behind gets the state: a member whose disk is full must not fill those of the others.
constexpr std::size_t kSegmentsKeptMax = 16;
/// One that is alone keeps so many at most, from which its next start continues the rescue copies.
constexpr std::size_t kSegmentsKeptAlone = 2;
/// A state of which more is in memory is left to the next start, which replays the log.
constexpr std::size_t kQuickSaveSize = 16u << 20;
/// Whether what is applied has reached the log on this device is looked at so often.
constexpr auto kLogLookEvery = std::chrono::milliseconds(1);
/// Each try of a command begins anew. One that misses more records than this reads the rest on the loop, so that it
/// ends.
constexpr std::size_t kColdTriesMax = 2048;

/// Nothing for an entry that is no command.
Result<std::optional<std::pair<Command, Outcome>>> apply_entry(Namespace& names, LogIndex index,
                                                               const raft::Entry& entry, ColdReads* cold = nullptr) {
  using Applied = std::optional<std::pair<Command, Outcome>>;
  if (entry.kind != raft::EntryKind::Command) {
    names.skip(index, entry.kind == raft::EntryKind::Start);
    return Applied();
  }
  Result<Command> command = decode_command(entry.bytes);
  if (!command.ok())
    return Error{ErrorCode::Corruption,
                 fmt::format("entry {} of the command log is no command: {}", index, command.error().message)};
  MENDFS_TRY(Outcome outcome, names.apply(index, *command, cold));
  return Applied(std::in_place, std::move(*command), std::move(outcome));
}

}  // namespace

Member::Member(Env& env, MemberOptions options)
    : env_(env),
      options_(std::move(options)),
      state_(env, options_.piece_size),
      peers_(env, {.receive = [this](raft::Message message) { receive(std::move(message)); },
                   .address_of = [this](const raft::MemberId& member) { return address_of(member); }}),
      changed_(env.loop),
      idle_(env.loop) {}

Member::~Member() = default;

void Member::fail(Error error) {
  if (failure_) return;
  env_.log.error("the metaserver stops: {}", error.message);
  failure_ = std::move(error);
  changed_.notify_all();
  if (listener_ != nullptr) listener_->on_failed();
}

void Member::listen(Listener* listener) {
  listener_ = listener;
  if (listener == nullptr) idle_.notify_all();
}

Task<Result<void>> Member::make_room(std::vector<std::size_t> sizes) { return replica_->make_room(std::move(sizes)); }

Result<LogIndex> Member::propose(std::vector<std::string> commands) { return replica_->propose(std::move(commands)); }

Task<Result<void>> Member::confirm_leading(raft::Proof proof) {
  if (is_alone()) co_return Result<void>();
  co_return co_await replica_->read(proof);
}

bool Member::is_alone() const {
  return member_count_ == 1 && replica_ && replica_->configuration().members.size() == 1;
}

void Member::on_standing(const raft::Standing& standing) {
  standing_ = standing;
  changed_.notify_all();
}

raft::Apply Member::apply(raft::Apply committed) {
  auto entry = committed.entries.begin();
  for (; entry != committed.entries.end() && !failure_; ++entry, ++committed.first) {
    if (!waiting_) waiting_.emplace(state_.kv());
    const Result<void> applied = apply_one(committed.first, *entry);
    if (waiting_->reads.has_missed()) {
      if (++waiting_->tries == 1) waiting_->command = entry->bytes;
      break;
    }
    waiting_.reset();
    if (!applied.ok()) fail(applied.error());
  }
  if (failure_) return {};
  committed.entries.erase(committed.entries.begin(), entry);
  if (!is_saving_) scope_.spawn(save_when_due());
  return committed;
}

/// Nothing takes the place of names() meanwhile: a new leader and a snapshot wait until all entries are applied.
Task<void> Member::load() {
  co_await waiting_->reads.load();
  if (waiting_->command.empty()) co_return;
  Result<Command> command = decode_command(std::exchange(waiting_->command, {}));
  // Otherwise the command would begin anew for each record.
  if (command.ok() && traits_of(command->body).has(Special::LoadsOnMiss))
    co_await names().load_for(std::move(*command));
}

Result<void> Member::apply_one(LogIndex index, const raft::Entry& entry) {
  if (entry.kind == raft::EntryKind::Members) {
    MENDFS_TRY(const std::vector<raft::Member> members, unpack<std::vector<raft::Member>>(entry.bytes));
    member_count_ = members.size();
    changed_.notify_all();
  }
  ColdReads* const cold = waiting_->tries < kColdTriesMax ? &waiting_->reads : nullptr;
  const Level level_before = names().level();
  MENDFS_TRY(auto applied, apply_entry(names(), index, entry, cold));
  bytes_since_save_ += entry.bytes.size();
  tail_.add(index, entry, applied && !traits_of(applied->first.body).has(Special::NotRescued));
  use_level(names().level());
  // The state is saved soon, so that it shrinks, and a restart does not replay the deletions. A raised level is saved
  // too, so that an older release refuses the directory as soon as it opens the state.
  bool is_raised = false;
  if (names().level() > level_before) {
    MENDFS_TRY(const std::optional<ClusterRecord> cluster, names().cluster());
    is_raised = cluster.has_value();
  }
  if (is_raised || (applied && traits_of(applied->first.body).has(Special::SavesState)))
    bytes_since_save_ += options_.checkpoint_bytes;
  if (applied && listener_ != nullptr)
    listener_->on_applied({entry.term, index}, applied->first, std::move(applied->second));
  return names().commit_if_due();
}

/// The entries behind the state follow as they are applied.
Result<void> Member::load_tail() {
  for (LogIndex next = std::max(store_->base() + 1, log_->first_of_last(kSegmentsKeptAlone)); next <= applied();) {
    MENDFS_TRY(std::vector<raft::Entry> entries, store_->read(next, applied()));
    if (entries.empty()) break;
    for (raft::Entry& entry : entries) tail_.add(next++, std::move(entry), true);
  }
  return {};
}

/// They are never committed, so the store sees nothing of them.
Result<std::unique_ptr<Namespace>> Member::names_with_whole_log() {
  MENDFS_TRY_VOID(names().commit());
  auto whole = std::make_unique<Namespace>(state_.kv());
  MENDFS_TRY_VOID(whole->load());
  for (;;) {
    MENDFS_TRY(const std::vector<raft::Entry> entries,
               store_->read(whole->applied_index() + 1, replica_->stored_through()));
    if (entries.empty()) return whole;
    for (const raft::Entry& entry : entries) MENDFS_TRY_VOID(apply_entry(*whole, whole->applied_index() + 1, entry));
  }
}

Task<void> Member::save_when_due() {
  if (state_.kv().unflushed_size() < options_.checkpoint_bytes && bytes_since_save_ < options_.checkpoint_bytes)
    co_return;
  const Result<void> saved = co_await save();
  if (saved.code() == ErrorCode::NoSpace) {
    // All of it is in the log, and in memory.
    env_.log.warn("the namespace could not be flushed: {}", saved.error().message);
  } else if (!saved.ok()) {
    fail(saved.error());
  }
}

Task<Result<void>> Member::save_at_end() {
  if (failure_) co_return *failure_;
  if (state_.kv().unflushed_size() > kQuickSaveSize) co_return Result<void>();
  co_return co_await save();
}

Task<Result<void>> Member::save() {
  if (is_saving_ || !replica_) co_return Result<void>();
  is_saving_ = true;
  state_.forget_outgoing();
  Result<void> done = co_await until_logged();
  if (done.ok()) done = names().commit();
  const LogIndex saved = applied();
  bytes_since_save_ = 0;
  if (done.ok()) done = co_await state_.kv().checkpoint();
  if (done.ok()) done = co_await replica_->trim(trimmed_through(saved));
  is_saving_ = false;
  idle_.notify_all();
  co_return done;
}

Task<Result<void>> Member::copy_state(std::string name, Sharing sharing) {
  while (is_saving_) (void)co_await idle_.next();
  MENDFS_CO_TRY_VOID(co_await save());
  is_copying_ = true;
  const Result<void> copied = co_await state_.kv().copy_to(std::move(name), sharing);
  is_copying_ = false;
  idle_.notify_all();
  co_return copied;
}

Task<Result<void>> Member::end_restore() {
  restored_over_ = 0;
  is_recovering_ = false;
  co_return co_await forget_restore(env_.disk);
}

/// The state on the device must not be ahead of the log there. The log's length does not tell: a follower applies
/// entries while its device still has those of an old leader in their places.
Task<Result<void>> Member::until_logged() {
  for (;;) {
    if (applied() <= std::min(log_->durable(), replica_->stored_through())) co_return Result<void>();
    // The log begins anew behind a snapshot, and no start uses this state any more.
    if (is_installing_) co_return Result<void>();
    co_await sleep_for(env_.loop, kLogLookEvery);
  }
}

LogIndex Member::trimmed_through(LogIndex saved) const {
  if (is_alone()) return std::min(saved, std::max(tail_.base(), log_->first_of_last(kSegmentsKeptAlone) - 1));
  const LogIndex wanted = std::min(saved - std::min(saved, options_.entries_kept), replica_->needed_from() - 1);
  return std::max(wanted, std::min(saved, log_->first_of_last(kSegmentsKeptMax) - 1));
}

Task<Result<void>> Member::install(raft::SnapshotMark mark) {
  is_installing_ = true;
  while (listener_ != nullptr || is_saving_ || is_copying_) (void)co_await idle_.next();
  is_installing_ = false;
  MENDFS_CO_TRY_VOID(state_.install());
  use_level(names().level());
  member_count_ = mark.configuration.members.size();
  if (applied() == mark.last.index) co_return Result<void>();
  co_return Error{ErrorCode::Corruption, fmt::format("another metaserver sent the state as of change {} instead of {}",
                                                     applied(), mark.last.index)};
}

Task<Result<raft::Raft::SnapshotPiece>> Member::read_piece(raft::PieceWanted wanted) {
  Result<raft::Raft::SnapshotPiece> piece = co_await state_.read_piece(wanted);
  if (!piece.ok()) fail(piece.error());
  co_return piece;
}

void Member::receive(raft::Message message) {
  is_called_ = true;
  // What it says is stored before the entry with the new level is applied.
  if (store_ && message.to == store_->id()) use_level(message.level);
  if (replica_ && !failure_) replica_->receive(std::move(message));
}

std::string Member::address_of(const raft::MemberId& member) const {
  const raft::Member* found = replica_ ? replica_->configuration().find(member) : nullptr;
  return found == nullptr ? std::string() : found->address;
}

}  // namespace mendfs::metaserver
