#include "metaserver/cluster/slot_mover.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "env/addresses.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {

Task<Result<void>> SlotMover::announced(std::string address) {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) co_return ring.error();
  if (!*ring) co_return Error{ErrorCode::NotFound, "this metaserver has no filesystem yet: the first mount makes it"};
  const std::vector<std::string>& known = (*ring)->cluster.addresses;
  if (std::find(known.begin(), known.end(), address) != known.end()) {
    heartbeats_.call_all_now();
    co_return Result<void>();
  }
  Result<protocol::ReserveReply> found = co_await ask(address);
  if (!found.ok() || found->identity.blank)
    co_return Error{ErrorCode::NotFound, address + " is not a dataserver of this filesystem"};
  const Slot slot = found->identity.index;
  if (slot < known.size() && !known[slot].empty() && is_loopback(parse_address(address)->host)) {
    // It was started by its port alone. Others may not reach it there: it stays where it was found before, if it is.
    const Result<protocol::ReserveReply> before = co_await ask(known[slot]);
    if (before.ok() && before->start_id == found->start_id) {
      heartbeats_.call_all_now();
      co_return Result<void>();
    }
  }
  // No ID is used twice, and old metadata does not know the newest ones.
  if (slot < known.size() + kSlotCountMax) announced_[slot] = address;
  SlotMove moved{.slot = slot, .address = std::move(address), .by_hand = false};
  co_return co_await move(std::move(moved), std::move(*found));
}

Task<Result<void>> SlotMover::move(Slot slot, std::string address) {
  Result<protocol::ReserveReply> found = co_await ask(address);
  if (!found.ok()) co_return found.error();
  SlotMove moved{.slot = slot, .address = std::move(address), .by_hand = true};
  co_return co_await move(std::move(moved), std::move(*found));
}

Task<Result<void>> SlotMover::move(SlotMove move, protocol::ReserveReply found) {
  const Result<SharedRing> ring = leading_.map.state();
  if (!ring.ok()) co_return ring.error();
  if (!*ring) co_return Error{ErrorCode::Unavailable, "there is no filesystem yet: the first mount makes it"};
  if (move.slot >= (*ring)->slots.size())
    co_return Error{ErrorCode::InvalidArgument, fmt::format("there is no dataserver {}: the IDs are 0 to {}", move.slot,
                                                            (*ring)->slots.size() - 1)};
  const std::string before = (*ring)->cluster.addresses[move.slot];
  // Not to an empty one: it would take the place.
  if (before.empty() && !found.identity.blank && heartbeats_.have_begun())
    heartbeats_.tell_left(move.slot, move.address);
  if (before.empty())
    co_return Error{
        ErrorCode::Refused,
        fmt::format(
            "dataserver {} has left this filesystem for good. Keep its directory until its log says that it can be "
            "stopped. Only then start it with --join and an empty --dir, and add it with: mend server add {}",
            move.slot, move.address)};
  if (before == move.address) co_return Result<void>();
  const SlotView present = co_await look_at(move.slot, before);
  MENDFS_CO_TRY_VOID(check_move(move, **ring, present, found));
  Command::Body body = MoveSlot{.slot = move.slot, .address = move.address};
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  leading_.env.log.info("a dataserver has moved slot={} address={} before={}", move.slot, move.address, before);
  heartbeats_.call_all_now();
  co_return Result<void>();
}

Task<SlotView> SlotMover::look_at(Slot slot, std::string address) {
  if (heartbeats_.have_begun()) co_return leading_.map.watch()->view(slot);
  const Result<protocol::ReserveReply> found = co_await ask(std::move(address));
  SlotView view;
  view.reachable = found.ok();
  if (!found.ok()) view.trouble = found.error().message;
  co_return view;
}

std::vector<std::string> SlotMover::announced_addresses() const {
  return std::ranges::to<std::vector>(std::views::values(announced_));
}

Task<Result<protocol::ReserveReply>> SlotMover::ask(std::string address) {
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, leading_.names.cluster());
  if (!cluster) co_return Error{ErrorCode::Unavailable, "there is no filesystem yet: the first mount makes it"};
  MENDFS_CO_TRY(Address server, parse_address(address));
  protocol::ReserveRequest request;
  request.cluster = cluster->cluster;
  Result<protocol::ReserveReply> found = co_await protocol::call_control<protocol::ReserveRequest>(
      leading_.env.network, std::move(server), std::move(request), leading_.loop.now() + timing::kHeartbeatTimeout);
  if (found.code() == ErrorCode::NotFound)
    co_return Error{ErrorCode::Refused, fmt::format("the server at {} is no dataserver", address)};
  if (!found.ok())
    co_return Error{found.code(), fmt::format("the dataserver at {}: {}", address, found.error().message)};
  co_return std::move(*found);
}

}  // namespace mendfs::metaserver
