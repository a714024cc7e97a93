#include "metaserver/cluster/slot_calls.h"

#include "protocol/common/timing.h"

namespace mendfs::metaserver {
namespace {

/// Nobody answered, or not in time. Any other error is an answer.
bool is_silence(const Result<std::string>& answer) {
  return answer.code() == ErrorCode::Unavailable || answer.code() == ErrorCode::OutcomeUnknown;
}

}  // namespace

std::optional<Slot> SlotCalls::helper_of(Slot slot) const {
  const auto way = ways_.find(slot);
  return way == ways_.end() ? std::nullopt : way->second.helper;
}

/// Who did not answer the last direct call is called through another one first.
Task<Result<std::string>> SlotCalls::exchange(Slot slot, std::string method, std::string packed, Duration wait) {
  // A leader that was stopped for a while commands nobody before it knows that it still leads.
  MENDFS_CO_TRY_VOID(co_await leading_.member.confirm_leading());
  if (const std::optional<Slot> helper = choose_helper(slot)) {
    if (!std::exchange(ways_[slot].is_tried, true)) scope_.spawn(try_direct_way(slot));
    Result<std::string> answer = co_await call_through(*helper, slot, method, packed, wait);
    ways_[slot].helper = is_silence(answer) ? std::nullopt : helper;
    if (!is_silence(answer)) co_return answer;
  }
  co_return co_await call_directly(slot, std::move(method), std::move(packed), wait);
}

Task<Result<std::string>> SlotCalls::call_directly(Slot slot, std::string method, std::string packed, Duration wait) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  MENDFS_CO_TRY(Address address, parse_address(ring->cluster.addresses.at(slot)));
  Result<std::string> answer = co_await rpc::call_packed(leading_.env.network, std::move(address), std::move(method),
                                                         std::move(packed), leading_.loop.now() + wait);
  Way& way = ways_[slot];
  way.is_open = !is_silence(answer);
  if (way.is_open) way.helper.reset();
  co_return answer;
}

Task<Result<std::string>> SlotCalls::call_through(Slot helper, Slot slot, std::string method, std::string packed,
                                                  Duration wait) {
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  if (ring->cluster.addresses.at(helper).empty()) {
    ways_.erase(helper);
    co_return Error{ErrorCode::Unavailable, "the dataserver that passed calls on has left"};
  }
  MENDFS_CO_TRY(Address address, parse_address(ring->cluster.addresses.at(helper)));
  protocol::PassOnRequest request;
  request.cluster = ring->cluster.cluster;
  request.start = leading_.incarnation.start;
  request.to = slot;
  request.method = std::move(method);
  request.packed = std::move(packed);
  request.wait_ms = static_cast<std::uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(wait).count());
  Result<protocol::PassOnReply> reply = co_await protocol::call_control<protocol::PassOnRequest>(
      leading_.env.network, std::move(address), std::move(request), leading_.loop.now() + wait);
  // Whatever the helper says itself, the dataserver has not answered.
  if (!reply.ok()) co_return Error{ErrorCode::Unavailable, reply.error().message};
  co_return std::move(reply->answer);
}

Task<void> SlotCalls::try_direct_way(Slot slot) {
  (void)co_await call_directly(slot, "node.identity", {}, timing::kHeartbeatTimeout);
  ways_[slot].is_tried = false;
}

/// Nobody if there is no need. Else the one that helped last, or the next in the ring that is called directly.
std::optional<Slot> SlotCalls::choose_helper(Slot slot) const {
  const auto is_open = [&](Slot other) {
    const auto way = ways_.find(other);
    return way != ways_.end() && way->second.is_open;
  };
  if (ways_.empty() || is_open(slot)) return std::nullopt;
  if (const std::optional<Slot> helper = helper_of(slot); helper && is_open(*helper)) return helper;
  const Slot count = ways_.rbegin()->first + 1;
  for (Slot step = 1; step < count; ++step)
    if (is_open((slot + step) % count)) return (slot + step) % count;
  return std::nullopt;
}

}  // namespace mendfs::metaserver
