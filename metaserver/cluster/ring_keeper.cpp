#include "metaserver/cluster/ring_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "block/placement.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// Steps that a dataserver may take back to back: grant, confirm and be told are three; more is a fault of its own.
constexpr int kRoundsAtOnce = 8;
/// In the directory of a metaserver that noted it before it was a command: a decimal number (AcceptLoss).
constexpr const char* kAcceptedLossName = "accepted-loss";
constexpr std::size_t kFencesPerCall = 4096;
constexpr auto kLookAgainAfter = std::chrono::milliseconds(100);

/// Of all metaservers, this one first (env/addresses.h).
std::string addresses_of_group(const Core& core) {
  const raft::MemberId self = core.member.introduce().id;
  std::string addresses = core.self;
  for (const raft::Member& member : core.member.replica()->configuration().members)
    if (member.id != self) addresses += "," + member.address;
  return addresses;
}

}  // namespace

RingKeeper::RingKeeper(Core& core) : core_(core), calls_(core), poke_(core.env.loop), changed_(core.env.loop) {}

Result<std::optional<RingState>> RingKeeper::state() {
  MENDFS_TRY(std::optional<ClusterRecord> cluster, core_.submitter.checked(core_.names.cluster()));
  if (!cluster) return std::optional<RingState>();
  MENDFS_TRY(const protocol::Attributes root, core_.submitter.checked(core_.names.attributes(kRootInode)));
  RingState ring{
      .cluster = std::move(*cluster), .slots = {}, .lists = {}, .leaving = {}, .copy_count = root.layout.copy_count};
  MENDFS_TRY(ring.lists, core_.submitter.checked(core_.names.lists()));
  MENDFS_TRY(ring.leaving, core_.submitter.checked(core_.names.leaving()));
  for (Slot slot = 0; slot < ring.cluster.addresses.size(); ++slot) {
    MENDFS_TRY(SlotRecord record, core_.submitter.checked(core_.names.slot(slot)));
    ring.slots.push_back(std::move(record));
  }
  // Of dataservers that were never called nothing is known, and people may ask.
  if (!watch_) watch_ = std::make_unique<RingWatch>(ring.slots.size(), core_.now());
  watch_->grow(ring.slots.size(), core_.now());
  return std::optional<RingState>(std::move(ring));
}

Result<std::optional<RingWatch::Space>> RingKeeper::space() {
  if (!watch_) return std::optional<RingWatch::Space>();
  MENDFS_TRY(const std::optional<RingState> ring, state());
  return watch_->space(*ring);
}

Result<protocol::RingInfo> RingKeeper::info(std::optional<std::uint64_t> lists_known) {
  MENDFS_TRY(const std::optional<RingState> ring, state());
  protocol::RingInfo info;
  if (!ring) return info;
  info.number = ring->cluster.ring;
  for (Slot slot = 0; slot < ring->slots.size(); ++slot) {
    info.slots.push_back({.address = ring->cluster.addresses[slot],
                          .term = ring->slots[slot].confirmed_term,
                          .generation = ring->slots[slot].generation,
                          .reachable = watch_ && watch_->view(slot).reachable});
  }
  const std::uint64_t newest = lists_for_mounts(*ring);
  for (const auto& [range, list] : ring->lists->lists())
    if (!lists_known || (list.number > *lists_known && list.number <= newest)) info.lists.push_back(list);
  for (const HolderList& list : info.lists) newest_list_told_ = std::max(newest_list_told_, list.number);
  return info;
}

/// A dataserver refuses mounts that know a newer list than it does: so the dataservers hear of it first. One that does
/// not, for a while, is not waited for.
std::uint64_t RingKeeper::lists_for_mounts(const RingState& ring) {
  if (std::exchange(newest_list_, ring.lists->newest()) != ring.lists->newest()) newest_list_since_ = core_.now();
  std::uint64_t known = ring.lists->newest();
  if (!watch_ || core_.now() >= newest_list_since_ + timing::kHeartbeatEvery) return known;
  for (const Slot slot : ring.holders()) {
    const SlotView& view = watch_->view(slot);
    if (view.reachable) known = std::min(known, view.last->lists_synced);
  }
  return known;
}

Result<void> RingKeeper::load() {
  MENDFS_TRY_VOID(read_accepted_loss());
  MENDFS_TRY_VOID(state());
  return {};
}

Result<void> RingKeeper::start() {
  MENDFS_TRY(const std::optional<RingState> ring, state());
  if (!ring) return {};
  newest_list_told_ = ring->lists->newest();
  return begin_calling();
}

Result<void> RingKeeper::begin_calling() {
  MENDFS_TRY(const std::optional<RingState> ring, state());
  // The one before a metaserver that is alone had ended by load(). Among several it may have called until now.
  if (!watch_ || !core_.member.is_alone()) watch_ = std::make_unique<RingWatch>(ring->slots.size(), core_.now());
  call_new_servers();
  scope_.spawn(find_lost_ranges());
  return {};
}

void RingKeeper::call_new_servers() {
  while (called_count_ < watch_->slot_count()) scope_.spawn(keep_calling(called_count_++));
}

Task<void> RingKeeper::keep_calling(Slot slot) {
  int rounds = 0;
  std::string address;
  while (true) {
    const Result<std::optional<RingState>> ring = state();
    if (!ring.ok()) co_return;
    const std::string last = std::exchange(address, (*ring)->cluster.addresses[slot]);
    if (address.empty()) co_return co_await say_goodbye(slot, last);
    const Time begun = core_.now();
    bool progress = false;
    if (!not_called_.contains(slot)) progress = co_await call_once(slot);
    changed_.notify_all();
    if (core_.submitter.failure()) co_return;
    if (progress && ++rounds < kRoundsAtOnce) continue;
    rounds = 0;
    const Time next = next_call(slot, begun);
    if (next > core_.now()) (void)co_await poke_.next().until(next);
  }
}

/// It has left for good, and is told so.
Task<void> RingKeeper::say_goodbye(Slot slot, std::string address) {
  Result<protocol::HeartbeatRequest> request = make_heartbeat(slot);
  Result<Address> server = parse_address(address);
  if (!request.ok() || !server.ok()) co_return;
  (void)co_await protocol::call_control<protocol::HeartbeatRequest>(
      core_.env.network, std::move(*server), std::move(*request), core_.now() + timing::kHeartbeatTimeout);
}

/// A dataserver that has just gone may be starting again, and others wait for it.
Time RingKeeper::next_call(Slot slot, Time last) const {
  const SlotView& view = watch_->view(slot);
  const bool is_just_gone = view.refuses && core_.now() < view.since + timing::kHeartbeatEvery;
  return is_just_gone || not_called_.contains(slot) ? core_.now() + kLookAgainAfter : last + timing::kHeartbeatEvery;
}

void RingKeeper::look_now() {
  if (core_.now() < looked_at_ + kLookAgainAfter) return;
  looked_at_ = core_.now();
  call_all_now();
}

/// One heartbeat and what follows from it. Whether the next should follow at once.
Task<bool> RingKeeper::call_once(Slot slot) {
  Result<protocol::HeartbeatRequest> request = make_heartbeat(slot);
  if (!request.ok()) co_return false;
  const bool was_reachable = watch_->view(slot).reachable;
  const bool is_first_call = !watch_->view(slot).last;
  protocol::HeartbeatRequest sent = *request;
  Result<protocol::HeartbeatReply> reply =
      co_await calls_.call<protocol::HeartbeatRequest>(slot, std::move(sent), timing::kHeartbeatTimeout);
  if (!reply.ok()) {
    if (was_reachable || watch_->view(slot).trouble.empty())
      core_.env.log.warn("a dataserver does not answer slot={} address={} error=\"{}\"", slot, request->addresses[slot],
                         reply.error().message);
    watch_->missed(slot, reply.error(), core_.now());
    if (reply.code() == ErrorCode::Stale) co_return co_await win_over_(slot);
    co_return false;
  }
  if (!was_reachable) core_.env.log.info("a dataserver answers slot={} address={}", slot, request->addresses[slot]);
  watch_->heard(slot, std::move(*reply), core_.now());
  if (is_first_call) compare_with_told(slot, watch_->view(slot).last->durable_index);
  co_return co_await handle_heartbeat(slot, &*request);
}

Result<protocol::HeartbeatRequest> RingKeeper::make_heartbeat(Slot slot) {
  MENDFS_TRY(const std::optional<RingState> ring, state());
  HeartbeatFacts facts;
  facts.metaserver = addresses_of_group(core_);
  facts.epoch = core_.epoch;
  facts.start = core_.start;
  facts.place = core_.place;
  // The first call of this start tells no more than it began with, so the answer shows what others have told.
  facts.durable_index = watch_->view(slot).last ? core_.member.durable() : core_.recovered;
  MENDFS_TRY(facts.inode_high, core_.submitter.checked(core_.names.inode_high()));
  MENDFS_TRY(facts.fences, core_.submitter.checked(core_.names.fences_above(watch_->fence_known(slot))));
  // An emptied store need not know every session that ever was; those fenced longest ago have given up.
  if (facts.fences.size() > kFencesPerCall)
    facts.fences.erase(facts.fences.begin(), facts.fences.end() - kFencesPerCall);
  return watch_->heartbeat(slot, *ring, std::move(facts));
}

/// Logs what the reply makes necessary. Whether the dataserver waits for what the next call will say.
Task<bool> RingKeeper::handle_heartbeat(Slot slot, const protocol::HeartbeatRequest* request) {
  const Result<std::optional<RingState>> ring = state();
  if (!ring.ok()) co_return false;
  const protocol::HeartbeatReply& reply = *watch_->view(slot).last;
  const bool waits_for_more = reply.start_id != request->heard_start || reply.lists_synced < (*ring)->lists->newest();
  // A reply to what is no longer true decides nothing.
  if (request->confirmed_generation != (*ring)->slots[slot].generation) co_return true;
  std::optional<Command::Body> step = watch_->next_step(slot, **ring);
  if (!step) co_return waits_for_more;
  if (std::holds_alternative<ConfirmGeneration>(*step))
    core_.env.log.info("a new store is complete and takes the place of the one before slot={} generation={}", slot,
                       to_string(reply.identity.generation));
  const Result<Outcome> outcome = co_await core_.submitter.submit_durable(std::move(*step));
  const Result<void> refused = refusal_of(outcome);
  if (!refused.ok())
    core_.env.log.warn("a dataserver cannot go on slot={} error=\"{}\"", slot, refused.error().message);
  co_return refused.ok();
}

Result<void> RingKeeper::read_accepted_loss() {
  MENDFS_TRY(const AcceptedLoss accepted, core_.submitter.checked(core_.names.accepted_loss()));
  accepted_loss_ = accepted.told;
  if (accepted_loss_ > 0) return {};
  const Result<std::string> text = read_small_file(core_.env.disk, kAcceptedLossName, 32);
  if (text.code() == ErrorCode::NotFound) return {};
  if (!text.ok()) return text.error();
  const auto [rest, error] = std::from_chars(text->data(), text->data() + text->size(), accepted_loss_);
  if (error == std::errc{} && rest == text->data() + text->size()) return {};
  return Error{ErrorCode::Corruption, fmt::format("{} holds no number: delete it", kAcceptedLossName)};
}

void RingKeeper::compare_with_told(Slot slot, LogIndex told) {
  if (core_.read_only || !is_behind(told)) return;
  core_.read_only = fmt::format(
      "metadata older than data: dataserver {} was told of change {}, this metaserver knows {}; its directory is an "
      "old backup. "
      "Restore a newer one, or go on with what there is: ring.accept_old_metadata",
      slot, told, core_.recovered);
  core_.env.log.error("{}", *core_.read_only);
}

Task<Result<void>> RingKeeper::begin_after_loss(Poll poll) {
  MENDFS_CO_TRY(const std::optional<RingState> ring, state());
  // That some dataserver knows. Lists are numbered as terms are.
  std::uint64_t highest = std::max(core_.epoch, ring ? ring->lists->newest() >> kEpochShift : 0);
  LogIndex told = 0;
  std::uint64_t fence = 0;
  for (const auto& answer : poll.answers) {
    if (!answer) continue;
    // Terms carry the epoch as inodes do, and there are epochs in which no inode was made.
    highest = std::max({highest, answer->inode_high >> kEpochShift, answer->term >> kEpochShift, answer->leader.epoch});
    told = std::max(told, answer->durable_index);
    fence = std::max(fence, answer->fence);
  }
  core_.epoch = highest + 1;
  core_.submitter.set_epoch(core_.epoch);
  Command::Body body = BeginEpoch{.start = core_.start, .fence_last = fence};
  const Result<Outcome> outcome = co_await core_.submitter.submit_durable(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  core_.feed.begin(core_.epoch, core_.names.applied_index());
  MENDFS_CO_TRY_VOID(co_await accept_loss(told));
  core_.read_only.reset();
  core_.env.log.warn("old metadata is accepted: changes since the backup are lost epoch={}", core_.epoch);
  co_return Result<void>();
}

Task<Result<void>> RingKeeper::accept_loss(LogIndex told) {
  accepted_loss_ = std::max(accepted_loss_, told);
  Command::Body body = AcceptLoss{.told = accepted_loss_};
  const Result<Outcome> outcome = co_await core_.submitter.submit_durable(std::move(body));
  co_return refusal_of(outcome);
}

Task<void> RingKeeper::find_lost_ranges() {
  while (!core_.submitter.failure()) {
    co_await sleep_for(core_.env.loop, timing::kHeartbeatEvery);
    const Result<std::optional<RingState>> ring = state();
    if (!ring.ok()) co_return;
    std::vector<Range> lost = watch_->newly_lost(**ring, core_.now());
    if (!lost.empty()) (void)co_await declare_lost(std::move(lost));
  }
}

Task<Result<void>> RingKeeper::declare_lost(std::vector<Range> ranges) {
  const Result<std::optional<RingState>> ring = state();
  if (!ring.ok()) co_return ring.error();
  if (!*ring) co_return Error{ErrorCode::NotFound, "there is no filesystem yet"};
  for (const Range range : ranges) {
    const auto number = static_cast<std::uint32_t>(range);
    if ((*ring)->lists->find(range) == nullptr)
      co_return Error{ErrorCode::InvalidArgument, fmt::format("there is no placement group {}", number)};
    if (!watch_->is_without_source(range, **ring))
      co_return Error{
          ErrorCode::Refused,
          fmt::format("placement group {} is not lost: a replica is complete, still looking, or down", number)};
  }
  Command::Body body = DeclareLost{.ranges = ranges};
  const Result<Outcome> outcome = co_await core_.submitter.submit_durable(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  for (const Range range : ranges)
    core_.env.log.error(
        "a placement group is declared lost: blocks that none of its replicas has read as errors range={}",
        static_cast<std::uint32_t>(range));
  watch_->declared_lost(ranges);
  call_all_now();
  co_return Result<void>();
}

}  // namespace mendfs::metaserver
