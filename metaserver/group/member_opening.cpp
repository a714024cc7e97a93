// How a metaserver finds its group when it starts: it belongs to one, founds one, or waits to be added.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "metaserver/group/member.h"
#include "metaserver/group/restore.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// Of entries: a member that does more at once seems dead meanwhile.
constexpr std::size_t kMessageSizeMax = 128u << 10;
constexpr auto kAskEvery = std::chrono::milliseconds(200);
constexpr auto kAskMax = std::chrono::seconds(1);

}  // namespace

Task<Result<void>> Member::open() {
  MENDFS_CO_TRY(Restored restored, co_await restore_if_asked(env_));
  restored_over_ = restored.over;
  is_recovering_ = restored.is_recovery;
  SegmentedLog::World log_world{.loop = env_.loop, .disk = env_.disk, .random = env_.random, .log = env_.log};
  SegmentedLog::Options log_options;
  log_options.segment_size = options_.log_segment_size;
  MENDFS_CO_TRY(log_, co_await SegmentedLog::open(log_world, std::move(log_options)));
  // A new log has no file until its first entry, and the last start may have ended before that.
  if (restored.over > 0 && !restored.is_recovery && restored.index == 0 && log_->accepted() == 0) {
    MENDFS_CO_TRY(restored.index, begin_at_state(env_));
  }
  if (restored.index > 0) {
    MENDFS_CO_TRY_VOID(co_await log_->restart_at(restored.index + 1));
    MENDFS_CO_TRY_VOID(co_await note_restored(env_.disk, restored));
  }
  raft::MemberStore::World store_world{.disk = env_.disk, .random = env_.random, .log = *log_};
  MENDFS_CO_TRY(store_, co_await raft::MemberStore::open(store_world, options_.place));
  MENDFS_CO_TRY_VOID(state_.open(std::max(store_->base(), log_->first() - 1)));
  MENDFS_CO_TRY_VOID(check_level());
  use_level(names().level());
  if (applied() > log_->accepted())
    co_return Error{
        ErrorCode::Corruption,
        fmt::format(
            "the metadata store has change {}, but the command log ends at {}: the log was exchanged or truncated; "
            "restore the whole directory from a backup, or see \"Restore from the dataservers\" in backup.md",
            applied(), log_->accepted())};
  MENDFS_CO_TRY_VOID(load_tail());
  if (restored.leaves_group) {
    MENDFS_CO_TRY_VOID(co_await store_->go_on_alone(options_.self));
    MENDFS_CO_TRY_VOID(co_await note_restored(env_.disk, restored));
  }
  co_return co_await enter_group();
}

Result<void> Member::check_level() {
  // The metadata of an earlier release is converted. A checkpoint may be of any age: the dataservers know the level.
  if (names().level() < kPromisedLevel || restored_over_ > 0) return {};
  return check_release("this metaserver", own_release(), names().level());
}

Task<Result<void>> Member::enter_group() {
  const bool has_founders = options_.founders.size() > 1;
  // After a restore it is alone, and others are added again.
  if (store_->group().is_zero() && !store_->is_blank() && has_founders && restored_over_ == 0)
    co_return Error{ErrorCode::InvalidArgument,
                    fmt::format("this directory has the metadata of a metaserver that was alone: start it with "
                                "\"metaserver {}\", and add the others to it with \"mend meta add\"",
                                options_.self)};
  const bool may_found = options_.filesystem.empty();
  const bool is_to_join = store_->is_blank() && (has_founders || options_.joins || !may_found);
  if (store_->group().is_zero() && !is_to_join) MENDFS_CO_TRY_VOID(co_await store_->found_alone(options_.self));
  const bool is_founder = store_->is_blank() && has_founders && options_.founders.front() == options_.self;
  if (!is_founder || !may_found) co_return co_await start_replica();
  scope_.spawn(found_group());
  co_return Result<void>();
}

/// Until all that the configuration file names are there, and blank; or until a group that exists adds this one.
Task<void> Member::found_group() {
  while (!is_called_) {
    std::vector<Task<std::optional<raft::Introduction>>> questions;
    for (const std::string& address : options_.founders) questions.push_back(ask(address));
    const std::vector<std::optional<raft::Introduction>> answers = co_await all_of(env_.loop, std::move(questions));
    raft::Founding founding = decide_founding(options_.founders, 0, answers);
    if (founding.waits_for != waits_for_ && !founding.waits_for.empty()) env_.log.info("{}", founding.waits_for);
    waits_for_ = std::move(founding.waits_for);
    if (!founding.members.empty() && !is_called_) {
      const Uuid group{env_.random.next(), env_.random.next()};
      std::vector<raft::Store> stores;
      stores.push_back(founding_store(group, founding.members));
      const Result<void> founded = co_await store_->perform(stores);
      if (!founded.ok()) co_return fail(founded.error());
      break;
    }
    co_await sleep_for(env_.loop, kAskEvery);
  }
  const Result<void> started = co_await start_replica();
  if (!started.ok()) fail(started.error());
}

Task<std::optional<raft::Introduction>> Member::ask(std::string address) {
  if (address == options_.self) co_return introduce();
  const Result<Address> parsed = parse_address(address);
  if (!parsed.ok()) co_return std::nullopt;
  Result<raft::Introduction> answer = co_await protocol::call_control<raft::IntroduceRequest>(
      env_.network, *parsed, raft::IntroduceRequest(), env_.loop.now() + kAskMax);
  if (!answer.ok()) co_return std::nullopt;
  co_return std::move(*answer);
}

raft::Introduction Member::introduce() const {
  raft::Introduction self{
      .id = store_->id(), .address = options_.self, .group = store_->group(), .addresses = options_.founders};
  self.release = own_release();
  if (const auto former = store_->former()) self.former = former->id;
  if (!replica_) return self;
  self.last = replica_->last();
  self.members = replica_->configuration().members;
  self.hears_leader = !standing_.leader.is_zero();
  return self;
}

Task<std::vector<raft::Introduction>> Member::meet_others() {
  std::set<std::string> others(options_.founders.begin(), options_.founders.end());
  for (const raft::Member& member : introduce().members) others.insert(member.address);
  others.erase(options_.self);
  std::vector<Task<std::optional<raft::Introduction>>> questions;
  for (const std::string& address : others) questions.push_back(ask(address));
  std::vector<std::optional<raft::Introduction>> answers = co_await all_of(env_.loop, std::move(questions));
  std::vector<raft::Introduction> met;
  met.push_back(introduce());
  for (std::optional<raft::Introduction>& answer : answers)
    if (answer) met.push_back(std::move(*answer));
  co_return met;
}

std::string Member::former_place() const {
  const auto former = store_->former();
  return former ? former->place : std::string();
}

Task<Result<void>> Member::start_replica() {
  MENDFS_CO_TRY(raft::Raft::Restored restored, co_await store_->restore(applied()));
  const raft::Configuration& newest = restored.log.configuration();
  const raft::Member* self = newest.find(store_->id());
  if (self != nullptr && self->address != options_.self && newest.members.size() > 1)
    co_return Error{ErrorCode::InvalidArgument,
                    fmt::format("this directory belongs to the metaserver at {}, not to that at {}: start it with the "
                                "directory of its own",
                                self->address, options_.self)};
  // The others would lead on without it, and it would restore whenever it is elected.
  if (restored_over_ > 0 && newest.members.size() > 1)
    co_return Error{ErrorCode::InvalidArgument,
                    fmt::format("only a metaserver that is alone restores its metadata: delete the file {} in its "
                                "directory, start it, take the others out with \"mend meta remove\", and try again",
                                kRestoreName)};
  member_count_ = restored.log.configuration_at(applied()).members.size();
  raft::Options options = options_.raft;
  // A message must fit into one segment of the log.
  options.message_size_max = std::min<std::size_t>(kMessageSizeMax, options_.log_segment_size / 4);
  raft::Replica::World world{.loop = env_.loop,
                             .random = env_.random,
                             .store = *store_,
                             .machine = *this,
                             .send = [this](raft::Message message) { peers_.send(std::move(message)); },
                             .observer = options_.observer};
  replica_ = std::make_unique<raft::Replica>(std::move(world), options, std::move(restored));
  changed_.notify_all();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
