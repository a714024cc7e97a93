#include "metaserver/cluster/heartbeats.h"

#include <optional>
#include <utility>

#include "base/assert.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {
namespace {

/// Steps that a dataserver may take back to back: grant, confirm and be told are three; more is a fault of its own.
constexpr int kRoundsAtOnce = 8;
constexpr std::size_t kFencesPerCall = 4096;
constexpr auto kLookAgainAfter = std::chrono::milliseconds(100);

/// Of all metaservers, this one first (env/addresses.h).
std::string addresses_of_group(Member& own, std::string addresses) {
  const raft::MemberId self = own.introduce().id;
  for (const raft::Member& member : own.replica()->configuration().members)
    if (member.id != self) addresses += "," + member.address;
  return addresses;
}

}  // namespace

Result<void> Heartbeats::start() {
  MENDFS_TRY(const SharedRing ring, map_.state());
  if (!ring) return {};
  MENDFS_ASSERT(win_over_ && !incarnation_.start.is_zero());
  // The one before a metaserver that is alone had ended when this one began. Among several it may have called until
  // now.
  if (!member_.is_alone()) map_.restart_watch();
  call_new_servers();
  return {};
}

void Heartbeats::call_new_servers() {
  while (called_count_ < map_.watch()->slot_count()) scope_.spawn(keep_calling(called_count_++));
}

Task<void> Heartbeats::keep_calling(Slot slot) {
  int rounds = 0;
  std::string address;
  while (true) {
    const Result<SharedRing> ring = map_.state();
    if (!ring.ok()) co_return;
    const std::string last = std::exchange(address, (*ring)->cluster.addresses[slot]);
    if (address.empty()) co_return co_await say_goodbye(slot, last);
    const Time begun = env_.loop.now();
    bool progress = false;
    if (!not_called_.contains(slot)) progress = co_await call_once(slot);
    map_.changed().notify_all();
    if (submitter_.failure()) co_return;
    if (progress && ++rounds < kRoundsAtOnce) continue;
    rounds = 0;
    const Time next = next_call(slot, begun);
    if (next > env_.loop.now()) (void)co_await poke_.next().until(next);
  }
}

/// It has left for good, and is told so.
Task<void> Heartbeats::say_goodbye(Slot slot, std::string address) {
  Result<protocol::HeartbeatRequest> request = make_heartbeat(slot);
  Result<Address> server = parse_address(address);
  if (!request.ok() || !server.ok()) co_return;
  (void)co_await protocol::call_control<protocol::HeartbeatRequest>(
      env_.network, std::move(*server), std::move(*request), env_.loop.now() + timing::kHeartbeatTimeout);
}

/// A dataserver that has just gone may be starting again, and others wait for it.
Time Heartbeats::next_call(Slot slot, Time last) const {
  const SlotView& view = map_.watch()->view(slot);
  const bool is_just_gone = view.refuses && env_.loop.now() < view.since + timing::kHeartbeatEvery;
  return is_just_gone || not_called_.contains(slot) ? env_.loop.now() + kLookAgainAfter
                                                    : last + timing::kHeartbeatEvery;
}

void Heartbeats::look_now() {
  if (env_.loop.now() < looked_at_ + kLookAgainAfter) return;
  looked_at_ = env_.loop.now();
  call_all_now();
}

/// One heartbeat and what follows from it. Whether the next should follow at once.
Task<bool> Heartbeats::call_once(Slot slot) {
  Result<protocol::HeartbeatRequest> request = make_heartbeat(slot);
  if (!request.ok()) co_return false;
  const bool was_reachable = map_.watch()->view(slot).reachable;
  const bool is_first_call = !map_.watch()->view(slot).last;
  protocol::HeartbeatRequest sent = *request;
  Result<protocol::HeartbeatReply> reply =
      co_await calls_.call<protocol::HeartbeatRequest>(slot, std::move(sent), timing::kHeartbeatTimeout);
  if (!reply.ok()) {
    if (was_reachable || map_.watch()->view(slot).trouble.empty())
      env_.log.warn("a dataserver does not answer slot={} address={} error=\"{}\"", slot, request->addresses[slot],
                    reply.error().message);
    map_.watch()->missed(slot, reply.error(), env_.loop.now());
    if (reply.code() == ErrorCode::Stale) co_return co_await win_over_(slot);
    co_return false;
  }
  if (!was_reachable) env_.log.info("a dataserver answers slot={} address={}", slot, request->addresses[slot]);
  map_.watch()->heard(slot, std::move(*reply), env_.loop.now());
  if (is_first_call) stale_.compare_with_told(slot, map_.watch()->view(slot).last->durable_index);
  co_return co_await handle_heartbeat(slot, &*request);
}

Result<protocol::HeartbeatRequest> Heartbeats::make_heartbeat(Slot slot) {
  MENDFS_TRY(const SharedRing ring, map_.state());
  MENDFS_ASSERT(ring && slot < ring->slots.size());
  HeartbeatFacts facts;
  facts.metaserver = addresses_of_group(member_, incarnation_.self);
  facts.epoch = incarnation_.epoch;
  facts.start = incarnation_.start;
  facts.place = incarnation_.place;
  // The first call of this start tells no more than it began with, so the answer shows what others have told.
  facts.durable_index = map_.watch()->view(slot).last ? member_.durable() : incarnation_.recovered;
  MENDFS_TRY(facts.inode_high, submitter_.checked(names_.inode_high()));
  MENDFS_TRY(facts.fences, submitter_.checked(names_.fences_above(map_.watch()->fence_known(slot))));
  // An emptied store need not know every session that ever was; those fenced longest ago have given up.
  if (facts.fences.size() > kFencesPerCall)
    facts.fences.erase(facts.fences.begin(), facts.fences.end() - kFencesPerCall);
  return map_.watch()->heartbeat(slot, *ring, std::move(facts));
}

/// Logs what the reply makes necessary. Whether the dataserver waits for what the next call will say.
Task<bool> Heartbeats::handle_heartbeat(Slot slot, const protocol::HeartbeatRequest* request) {
  const Result<SharedRing> ring = map_.state();
  if (!ring.ok()) co_return false;
  MENDFS_ASSERT(request->slot == slot && map_.watch()->view(slot).reachable);
  const protocol::HeartbeatReply& reply = *map_.watch()->view(slot).last;
  const bool waits_for_more = reply.start_id != request->heard_start || reply.lists_synced < (*ring)->lists->newest();
  // A reply to what is no longer true decides nothing.
  if (request->confirmed_generation != (*ring)->slots[slot].generation) co_return true;
  std::optional<Command::Body> step = map_.watch()->next_step(slot, **ring);
  if (!step) co_return waits_for_more;
  if (std::holds_alternative<ConfirmGeneration>(*step))
    env_.log.info("a new store is complete and takes the place of the one before slot={} generation={}", slot,
                  to_string(reply.identity.generation));
  const Result<Outcome> outcome = co_await submitter_.submit_durable(std::move(*step));
  const Result<void> refused = refusal_of(outcome);
  if (!refused.ok()) env_.log.warn("a dataserver cannot go on slot={} error=\"{}\"", slot, refused.error().message);
  co_return refused.ok();
}

}  // namespace mendfs::metaserver
