#include "metaserver/api/space_methods.h"

#include <algorithm>
#include <utility>

#include "answers/space_status.h"
#include "protocol/common/full_disk.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {
namespace {

/// Whether the dataserver is full, and one of its ranges is being copied to another dataserver that can take it.
bool is_being_relieved(Slot slot, const RingState& ring, const RingWatch& watch) {
  const auto is_full = [&](Slot one) {
    const SlotView& view = watch.view(one);
    return !view.reachable || view.last->free_bytes < protocol::full_below(view.last->total_bytes);
  };
  const auto is_moving_away = [&](const auto& known) {
    const HolderList& list = known.second;
    // A replica set also has an extra member while it waits for an offline host, which frees nothing.
    const auto is_online = [&](const Holder& holder) { return watch.view(holder.slot).reachable; };
    return list.holders.size() > list.copy_count && list.has(slot) && std::ranges::all_of(list.holders, is_online) &&
           !is_full(std::ranges::max(list.holders, {}, &Holder::since).slot);
  };
  return watch.view(slot).reachable && is_full(slot) && std::ranges::any_of(ring.lists->lists(), is_moving_away);
}

}  // namespace

void SpaceMethods::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "space.status",
               .signature = "S:i",
               .help = "space.status(group): is_being_freed says whether the trash is being purged for a dataserver of "
                       "this placement group (is_purging), or data is moving off a full one. Clients then keep "
                       "repeating a write that found no space. Example: space.status(0) -> {'is_being_freed': False, "
                       "'is_purging': False}",
               .handler = [this](std::vector<rpc::Value> parameters) { return status(std::move(parameters)); }});
}

Task<Result<rpc::Value>> SpaceMethods::status(std::vector<rpc::Value> parameters) {
  MENDFS_CO_TRY(const std::uint64_t group, rpc::as_integer(parameters, 0, "placement group"));
  MENDFS_CO_TRY(const SharedRing ring, leading_.map.state());
  const HolderList* const list =
      ring && group <= UINT32_MAX ? ring->lists->find(Range{static_cast<std::uint32_t>(group)}) : nullptr;
  if (list == nullptr) co_return Error{ErrorCode::NotFound, "there is no such placement group: ring.status lists them"};
  answers::SpaceStatus answer;
  for (const Holder& holder : list->holders) {
    answer.is_purging = answer.is_purging || trash_.is_purging_for(holder.slot);
    answer.is_being_freed =
        answer.is_being_freed || answer.is_purging || is_being_relieved(holder.slot, *ring, *leading_.map.watch());
  }
  co_return rpc::to_value(answer);
}

}  // namespace mendfs::metaserver
