#include "metaserver/cluster/heartbeats.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/rare.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/short_heartbeat.h"

namespace mendfs::metaserver {
namespace {

/// A dataserver gets this many heartbeats back to back at most. A new term needs three: to grant, to confirm and to
/// tell it.
constexpr int kRoundsAtOnce = 8;
constexpr std::size_t kFencesPerCall = 4096;
constexpr auto kLookAgainAfter = std::chrono::milliseconds(100);
/// For this long after a dataserver has gone, decisions wait for short timeouts. So each failed call wakes them.
constexpr auto kJustSilent = std::chrono::seconds(5);
/// A start takes so long if one dataserver hangs. The others then have time to answer before they count as silent.
constexpr auto kUsualStart = timing::kHeartbeatTimeout + std::chrono::milliseconds(500);

/// Packs the reply without the counters that change through mere reading, writing and rebuilding.
std::string without_counters(protocol::HeartbeatReply reply) {
  reply.clock = 0;
  reply.log_synced = 0;
  reply.free_bytes = reply.stored_bytes = reply.dead_bytes = 0;
  reply.blocks = reply.blocks_mended = 0;
  reply.writes_blocked = reply.blocked_on = 0;
  reply.blocked_ms = 0;
  reply.slow_disk.reset();
  reply.durable_index = reply.inode_high = 0;
  for (protocol::RangeProgress& range : reply.ranges) range.blocks_left = range.blocks_per_second = range.bytes = 0;
  return pack(reply);
}

/// Returns the addresses of all metaservers, this one first (env/addresses.h).
std::string addresses_of_group(Member& own, std::string addresses) {
  const raft::MemberId self = own.introduce().id;
  for (const raft::Member& member : own.replica()->configuration().members)
    if (member.id != self) addresses += "," + member.address;
  return addresses;
}

}  // namespace

Result<void> Heartbeats::start() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  if (!ring) return {};
  MENDFS_ASSERT(win_over_ && !leading_.incarnation.start.is_zero());
  // If this metaserver is alone, its predecessor had ended before it began. In a group, the former leader may have
  // called the dataservers until now. And after a longer wait, as in a restore, all would count as away unasked.
  const bool has_waited = leading_.loop.now() > leading_.map.watch()->view(0).since + kUsualStart;
  if (has_waited || !leading_.member.is_alone()) leading_.map.restart_watch();
  call_new_servers();
  return {};
}

Heartbeats::Basis Heartbeats::basis() {
  return {leading_.submitter.cluster_version(), news_, addresses_of_group(leading_.member, leading_.incarnation.self)};
}

void Heartbeats::call_all_now() {
  ++news_;
  poke_.notify_all();
}

void Heartbeats::call_new_servers() {
  while (called_count_ < leading_.map.watch()->slot_count()) scope_.spawn(keep_calling(called_count_++));
}

Task<void> Heartbeats::keep_calling(Slot slot) {
  int rounds = 0;
  std::string address;
  while (true) {
    const Result<SharedRing> ring = leading_.map.state();
    if (!ring.ok()) co_return;
    const std::string last = std::exchange(address, (*ring)->cluster.addresses[slot]);
    if (address.empty()) co_return co_await say_goodbye(slot, last);
    const Time begun = leading_.loop.now();
    bool progress = false;
    if (!not_called_.contains(slot)) progress = co_await call_once(slot);
    if (leading_.submitter.failure()) co_return;
    if (progress && ++rounds < kRoundsAtOnce) continue;
    rounds = 0;
    const Time next = next_call(slot, begun);
    if (next > leading_.loop.now()) (void)co_await poke_.next().until(next);
  }
}

/// Tells the dataserver that it has left for good.
Task<void> Heartbeats::say_goodbye(Slot slot, std::string address) {
  Result<protocol::HeartbeatRequest> request = make_heartbeat(slot);
  Result<Address> server = parse_address(address);
  if (!request.ok() || !server.ok()) co_return;
  (void)co_await protocol::call_control<protocol::HeartbeatRequest>(
      leading_.env.network, std::move(*server), std::move(*request), leading_.loop.now() + timing::kHeartbeatTimeout);
}

/// A dataserver that has just gone may be starting again, and others wait for it.
Time Heartbeats::next_call(Slot slot, Time last) const {
  const SlotView& view = leading_.map.watch()->view(slot);
  const bool is_just_gone = view.refuses && leading_.loop.now() < view.since + timing::kHeartbeatEvery;
  return is_just_gone || not_called_.contains(slot) ? leading_.loop.now() + kLookAgainAfter
                                                    : last + timing::kHeartbeatEvery;
}

void Heartbeats::look_now() {
  if (leading_.loop.now() < looked_at_ + kLookAgainAfter) return;
  looked_at_ = leading_.loop.now();
  poke_.notify_all();
}

/// Sends one heartbeat and acts on the reply. Returns whether the next one should follow at once.
Task<bool> Heartbeats::call_once(Slot slot) {
  Basis made_on = basis();
  const auto settled = settled_.find(slot);
  if (settled != settled_.end() && settled->second == made_on) co_return co_await call_short(slot);
  settled_.erase(slot);
  Result<protocol::HeartbeatRequest> request = make_heartbeat(slot);
  const Result<TimeMark> newest = leading_.names.time_mark(Duration::zero());
  if (!request.ok() || !newest.ok()) co_return false;
  const bool is_first_call = !leading_.map.watch()->view(slot).last;
  protocol::HeartbeatRequest sent = *request;
  Result<protocol::HeartbeatReply> reply =
      co_await calls_.call<protocol::HeartbeatRequest>(slot, std::move(sent), timing::kHeartbeatTimeout);
  if (!reply.ok()) {
    record_silence(slot, reply.error());
    if (reply.code() == ErrorCode::Stale) co_return co_await win_over_(slot);
    co_return false;
  }
  // A higher number is from metadata that was lost. It says nothing of the fences that will get such numbers here.
  reply->fence_synced = std::min(reply->fence_synced, newest->fence);
  // It may have started with an emptied or older store. The next call brings all fences, and only that grants writes.
  if (!is_first_call && reply->start_id != request->heard_start) reply->fence_synced = 0;
  (void)record_reply(slot, std::move(*reply));
  if (is_first_call) stale_.compare_with_told(slot, leading_.map.watch()->view(slot).last->durable_index);
  co_return co_await handle_heartbeat(slot, &*request, std::move(made_on));
}

/// If anything has changed, it returns true, so that a whole heartbeat follows at once.
Task<bool> Heartbeats::call_short(Slot slot) {
  const SlotView& view = leading_.map.watch()->view(slot);
  MENDFS_ASSERT(view.reachable && view.last);
  const Result<InodeNumber> inode_high = leading_.names.inode_high();
  if (!inode_high.ok()) co_return false;
  const protocol::ShortHeartbeatRequest request{.start = leading_.incarnation.start,
                                                .durable_index = leading_.member.applied(),
                                                .inode_high = *inode_high,
                                                .heard_start = view.last->start_id,
                                                .heard_clock = view.last->clock};
  Result<protocol::HeartbeatReply> reply =
      co_await calls_.call<protocol::ShortHeartbeatRequest>(slot, request, timing::kHeartbeatTimeout);
  if (reply.ok()) {
    // This call has brought no fence.
    reply->fence_synced = std::min(reply->fence_synced, leading_.map.watch()->fence_known(slot));
    co_return record_reply(slot, std::move(*reply));
  }
  settled_.erase(slot);
  const bool is_refusal = reply.code() != ErrorCode::Unavailable && reply.code() != ErrorCode::OutcomeUnknown;
  if (!is_refusal) record_silence(slot, reply.error());
  co_return is_refusal;
}

/// Returns whether the reply has news.
bool Heartbeats::record_reply(Slot slot, protocol::HeartbeatReply reply) {
  const Result<SharedRing> ring = leading_.map.state();
  const SlotView& view = leading_.map.watch()->view(slot);
  if (ring.ok() && !view.reachable)
    leading_.env.log.info("a dataserver answers slot={} address={}", slot, (*ring)->cluster.addresses[slot]);
  const bool is_news = !view.reachable || without_counters(*view.last) != without_counters(reply);
  if (is_news) ++news_;
  // A dataserver that blocks writes may have to be taken off the lists.
  if (is_news || reply.writes_blocked > 0) leading_.map.changed().notify_all();
  leading_.map.watch()->heard(slot, std::move(reply), leading_.loop.now());
  return is_news;
}

void Heartbeats::record_silence(Slot slot, const Error& error) {
  const Result<SharedRing> ring = leading_.map.state();
  const SlotView& view = leading_.map.watch()->view(slot);
  const bool is_first = view.reachable || view.trouble.empty();
  const bool was_up = view.is_up;
  leading_.map.watch()->missed(slot, error, leading_.loop.now());
  if (view.waits_for_disk) rare_branch<"heartbeats: a dataserver waits for its disk">();
  if (ring.ok() && (is_first || view.is_up != was_up)) {
    leading_.env.log.warn("a dataserver {} slot={} address={} error=\"{}\"", view.is_up ? "is late" : "does not answer",
                          slot, (*ring)->cluster.addresses[slot], view.trouble);
    ++news_;
  }
  if (leading_.loop.now() < view.since + kJustSilent) leading_.map.changed().notify_all();
}

Result<protocol::HeartbeatRequest> Heartbeats::make_heartbeat(Slot slot) {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  MENDFS_ASSERT(ring && slot < ring->slots.size());
  protocol::HeartbeatRequest request = leading_.map.watch()->heartbeat(slot, *ring);
  request.metaserver = addresses_of_group(leading_.member, leading_.incarnation.self);
  request.epoch = leading_.incarnation.epoch;
  request.start = leading_.incarnation.start;
  request.place = leading_.incarnation.place;
  // The first call of this start tells no more than it began with, so the answer shows what others have told.
  request.durable_index =
      leading_.map.watch()->view(slot).last ? leading_.member.applied() : leading_.incarnation.recovered;
  MENDFS_TRY(request.inode_high, leading_.names.inode_high());
  MENDFS_TRY(request.fences, leading_.names.fences_above(leading_.map.watch()->fence_known(slot)));
  // An emptied store need not know every session that ever was; those fenced longest ago have given up.
  if (request.fences.size() > kFencesPerCall)
    request.fences.erase(request.fences.begin(), request.fences.end() - kFencesPerCall);
  request.reprieve_index = leading_.submitter.last_reprieve();
  // Not last_restore(), which forgets a restore once that is accepted.
  MENDFS_TRY(const AcceptedLoss loss, leading_.names.accepted_loss());
  request.restore_epoch = loss.epoch;
  return request;
}

/// Logs what the reply makes necessary. Returns whether the dataserver waits for what the next call will say.
Task<bool> Heartbeats::handle_heartbeat(Slot slot, const protocol::HeartbeatRequest* request, Basis made_on) {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) co_return false;
  MENDFS_ASSERT(request->slot == slot && leading_.map.watch()->view(slot).reachable);
  const protocol::HeartbeatReply& reply = *leading_.map.watch()->view(slot).last;
  const bool waits_for_more = reply.start_id != request->heard_start || reply.lists_synced < (*ring)->lists->newest();
  // A reply to what is no longer true decides nothing.
  if (request->confirmed_generation != (*ring)->slots[slot].generation) co_return true;
  std::optional<Command::Body> step = leading_.map.watch()->next_step(slot, **ring);
  if (!step && !waits_for_more) settled_[slot] = std::move(made_on);
  if (!step) co_return waits_for_more;
  if (std::holds_alternative<ConfirmGeneration>(*step))
    leading_.env.log.info("a new store is complete and takes the place of the one before slot={} generation={}", slot,
                          to_string(reply.identity.generation));
  const Result<Outcome> outcome = co_await leading_.submitter.submit(std::move(*step));
  leading_.map.changed().notify_all();
  const Result<void> refused = refusal_of(outcome);
  if (!refused.ok())
    leading_.env.log.warn("a dataserver cannot go on slot={} error=\"{}\"", slot, refused.error().message);
  co_return refused.ok();
}

}  // namespace mendfs::metaserver
