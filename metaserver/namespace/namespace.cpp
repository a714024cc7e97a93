#include "metaserver/namespace/namespace.h"

#include "metaserver/namespace/commands/locked_files.h"
#include "metaserver/namespace/commands/replies.h"
#include "metaserver/namespace/records/state_keys.h"
#include "metaserver/namespace/records/touched.h"
#include "metaserver/namespace/tables/inodes.h"
#include "metaserver/namespace/tables/old_logs.h"
#include "metaserver/namespace/tables/operations.h"
#include "metaserver/namespace/tables/saved.h"
#include "metaserver/namespace/tables/sums.h"

namespace mendfs::metaserver {

namespace {

/// What the end of a session's locks reads, and a claim of these.
Task<void> load_locks(State& state, SessionId session, std::vector<protocol::ClaimedFile> claimed) {
  const auto read_marks = [&] { return files_locked_by(state, session); };
  const Result<std::vector<InodeNumber>> held = co_await state.without_blocking(read_marks);
  if (!held.ok()) co_return;
  const auto read_files = [&] {
    for (const InodeNumber inode : *held) (void)load_locked_file(state, inode);
    for (const protocol::ClaimedFile& file : claimed) {
      (void)load_inode(state, file.inode);
      (void)load_locked_file(state, file.inode);
    }
    return true;
  };
  (void)co_await state.without_blocking(read_files);
}

Outcome outcome_of(const Error& refusal) {
  Outcome outcome;
  outcome.code = refusal.code;
  outcome.message = refusal.message;
  return outcome;
}

Outcome outcome_of(ReplyRecord reply) {
  Outcome outcome;
  outcome.code = reply.code;
  outcome.message = std::move(reply.message);
  outcome.body = std::move(reply.body);
  outcome.index = reply.index;
  outcome.repeated = true;
  return outcome;
}

/// Rings are kept beside the cluster, under 'm': there the counters change with most commands.
bool changes_servers(const State& state) {
  for (const std::string& key : {keys::holders(Range{0}), keys::ring(0), keys::leaving(0)}) {
    const auto changed = state.command_changes().lower_bound(key);
    const std::size_t prefix_size = key.size() - sizeof(std::uint64_t);
    if (changed != state.command_changes().end() && changed->first.starts_with(key.substr(0, prefix_size))) return true;
  }
  return false;
}

/// Returns the replica sets as they are after the command, or null if they have to be read again. That read grows with
/// the number of stripe sets that have ever existed, and stops the metaserver meanwhile.
std::shared_ptr<const HolderTable> with_changed_lists(const State& state, const HolderTable& before) {
  const auto lists = std::make_shared<HolderTable>(before);
  const std::string ring_prefix = keys::ring(0).substr(0, keys::ring(0).size() - sizeof(std::uint64_t));
  for (const auto& [key, value] : state.command_changes()) {
    if (key.starts_with(ring_prefix)) {
      // A stripe set of the original layout has replica sets that are not stored.
      const Result<RingRecord> ring = unpack<RingRecord>(value.value_or(""));
      if (!ring.ok() || !ring->servers.empty()) return nullptr;
    } else if (key.starts_with(keys::kHoldersTag)) {
      Result<HolderList> list = unpack<HolderList>(value.value_or(""));
      if (!list.ok() || !lists->update(std::move(*list))) return nullptr;
    }
  }
  return lists;
}

void add_changed_trash(const State& state, std::vector<std::uint64_t>& ids) {
  const State::Changes& changes = state.command_changes();
  for (auto at = changes.lower_bound(keys::trash(0)); at != changes.end() && at->first[0] == keys::kTrashTag; ++at)
    ids.push_back(keys::big_endian_at(at->first, 1));
}

Result<void> check_epoch(State& state, const Command& command) {
  if (traits_of(command.body).has(Special::BeginsEpoch)) return {};
  MENDFS_TRY(const Counters counters, load_counters(state));
  if (command.epoch != counters.epoch)
    return Error{ErrorCode::Unavailable, "another instance of the metaserver has taken over"};
  return {};
}

Result<std::string> carry_out(Context& context, const Command::Body& command) {
  MENDFS_TRY(std::string reply, std::visit([&](const auto& body) { return apply_body(context, body); }, command));
  MENDFS_TRY_VOID(save_for_snapshots(context.state, context.level));
  MENDFS_TRY_VOID(update_sums(context, traits_of(command).quotas));
  return reply;
}

}  // namespace

Result<void> Namespace::load() {
  MENDFS_TRY(const std::optional<std::uint32_t> version, state_.get_record<std::uint32_t>(keys::version()));
  if (version && *version != kStateVersion)
    return Error{ErrorCode::Corruption, "the metadata store was written by another version of the metaserver"};
  MENDFS_TRY(const Counters counters, load_counters(state_));
  if (counters.level > newest_level())
    return Error{ErrorCode::Corruption, too_new("the metadata", counters.level).message};
  level_ = counters.level;
  MENDFS_TRY(const std::optional<std::uint64_t> applied, state_.get_record<std::uint64_t>(keys::applied()));
  applied_index_ = applied.value_or(0);
  if (!version) {
    state_.put_record(keys::version(), kStateVersion);
    state_.accept();
  }
  return {};
}

Result<std::optional<Outcome>> Namespace::remembered(const protocol::CallHeader& call) {
  MENDFS_TRY(std::optional<ReplyRecord> reply, find_reply(state_, kept_sequences_, call));
  if (!reply) return std::optional<Outcome>();
  return std::optional<Outcome>(outcome_of(std::move(*reply)));
}

Result<Outcome> Namespace::apply(std::uint64_t index, const Command& command, ColdReads* cold) {
  MENDFS_ASSERT(index == applied_index_ + 1);
  const AtLevel of_state(level_);
  const auto once = [&] { return apply_once(index, command); };
  Result<Outcome> outcome = cold != nullptr ? state_.from_memory(*cold, once) : once();
  if (cold != nullptr && cold->has_missed()) {
    state_.discard();
    return not_in_memory();
  }
  if (!outcome.ok()) return outcome;
  applied_index_ = index;
  if (traits_of(command.body).has(Special::SetsLevel)) {
    MENDFS_TRY(const Counters counters, load_counters(state_));
    level_ = counters.level;
  }
  return outcome;
}

Result<Outcome> Namespace::apply_once(std::uint64_t index, const Command& command) {
  const protocol::CallHeader* call = call_of(command);
  if (call != nullptr) {
    Result<std::optional<Outcome>> before = remembered(*call);
    if (!before.ok() && is_damage(before.code())) return before.error();
    if (!before.ok()) return outcome_of(before.error());
    if (*before) return std::move(**before);
  }

  Result<std::string> body = apply_new(index, command);
  if (state_.has_missed()) return not_in_memory();
  if (!body.ok()) state_.discard();
  if (!body.ok() && is_damage(body.code())) return body.error();
  Outcome outcome;
  if (body.ok()) {
    if (changes_servers(state_)) {
      if (lists_) lists_ = with_changed_lists(state_, *lists_);
      leaving_.reset();
    }
    if (const auto watcher = trash_watcher_.lock()) add_changed_trash(state_, *watcher);
    outcome.body = std::move(*body);
    outcome.index = index;
    const CommandTraits traits = traits_of(command.body);
    if (traits.announce != Announce::Never) {
      MENDFS_TRY(outcome.touched, touched_by_command(state_, !traits.has(Special::OmitsLayers)));
    }
  } else {
    outcome = outcome_of(body.error());
  }
  // Unavailable means "ask again": a remembered one would be the answer for ever.
  if (call != nullptr && outcome.code != ErrorCode::Unavailable) {
    ReplyRecord reply;
    reply.index = outcome.index;
    reply.code = outcome.code;
    reply.message = outcome.message;
    reply.body = outcome.body;
    MENDFS_TRY_VOID(keep_reply(state_, kept_sequences_, *call, std::move(reply)));
  }
  if (state_.has_missed()) return not_in_memory();
  state_.accept();
  return outcome;
}

Result<std::string> Namespace::apply_new(std::uint64_t index, const Command& command) {
  MENDFS_TRY_VOID(check_epoch(state_, command));
  Context context{state_, paths_, queues_, index, command.time, command.epoch, level_};
  return carry_out(context, command.body);
}

Task<void> Namespace::load_for(Command command) {
  if (auto* claim = std::get_if<protocol::ClaimLocksRequest>(&command.body))
    return load_locks(state_, claim->call.session, std::move(claim->files));
  if (const auto* end = std::get_if<EndLocks>(&command.body)) return load_locks(state_, end->session, {});
  if (const auto* close = std::get_if<CloseSession>(&command.body)) return load_locks(state_, close->session, {});
  std::vector<Command> parts;
  // A try ends at the first record that is missing. Many small ones find all that is missing in a few rounds.
  if (const auto* drop = std::get_if<DropTrash>(&command.body)) {
    for (const std::uint64_t id : drop->ids)
      parts.push_back({.time = command.time, .epoch = command.epoch, .body = DropTrash{.ids = {id}}});
  } else {
    parts.push_back(std::move(command));
  }
  return load_each(std::move(parts), [this](const Command& part) { return rehearse(part); });
}

/// A rehearsal gets caches of its own, because the real ones would keep changes that are then thrown away.
Result<void> Namespace::rehearse(const Command& command) {
  const AtLevel of_state(level_);
  DirectoryPaths paths;
  WorkQueues queues;
  Context context{state_, paths, queues, applied_index_ + 1, command.time, command.epoch, level_};
  const Result<std::string> reply = carry_out(context, command.body);
  state_.discard();
  if (!reply.ok()) return reply.error();
  return {};
}

void Namespace::skip(std::uint64_t index, bool is_start) {
  MENDFS_ASSERT(index == applied_index_ + 1);
  applied_index_ = index;
  if (!is_start) return;
  // A start may end before its epoch begins. What a power cut took had numbers from the first one on.
  if (!old_logs::overwrites_start_index(level_)) {
    const Result<std::optional<std::string>> first = state_.get(keys::start_index());
    // The epoch meets the same damage, and reports it.
    if (!first.ok() || first->has_value()) return;
  }
  state_.put_record(keys::start_index(), index);
  state_.accept();
}

Result<void> Namespace::commit_if_due() {
  if (!state_.is_commit_due()) return {};
  return commit();
}

Result<void> Namespace::commit() {
  state_.put_record(keys::applied(), applied_index_);
  state_.accept();
  return state_.commit();
}

}  // namespace mendfs::metaserver
