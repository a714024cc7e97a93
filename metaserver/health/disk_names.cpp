#include "metaserver/health/disk_names.h"

#include <algorithm>
#include <utility>

#include "answers/dataserver_status.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "rpc/client.h"

namespace mendfs::metaserver {
namespace {

std::string unit_of_join(const std::string& address) {
  return "mendfs-dataserver@" + address.substr(address.rfind(':') + 1);
}

}  // namespace

DiskNames::Names DiskNames::of(Slot slot, const RingState& ring) const {
  if (const auto heard = heard_.find(slot); heard != heard_.end()) return heard->second.names;
  Names names;
  if (const std::string& mount = ring.slots[slot].location.mount; mount.size() > 1) names.directory = mount;
  if (are_set_up_by_join()) names.unit = unit_of_join(ring.cluster.addresses[slot]);
  return names;
}

bool DiskNames::are_set_up_by_join() const {
  return !heard_.empty() && std::ranges::all_of(heard_, [](const auto& one) { return one.second.is_of_join; });
}

Task<void> DiskNames::run() {
  for (;;) {
    co_await sleep_for(leading_.loop, timing::kHeartbeatEvery);
    if (leading_.map.watch() == nullptr) continue;
    const Result<SharedRing> ring = leading_.map.state();
    if (!ring.ok()) co_return;
    for (Slot slot = 0; slot < (*ring)->slots.size(); ++slot) {
      const SlotView& view = leading_.map.watch()->view(slot);
      if (view.reachable && std::exchange(asked_[slot], view.last->start_id) != view.last->start_id)
        scope_.spawn(ask(slot, (*ring)->cluster.addresses[slot]));
    }
  }
}

Task<void> DiskNames::ask(Slot slot, std::string address) {
  const Result<Address> server = parse_address(address);
  if (!server.ok()) co_return;
  const Result<rpc::Value> answer = co_await rpc::call(leading_.env.network, *server, "node.identity", {},
                                                       leading_.loop.now() + timing::kControlTimeout);
  const auto told = rpc::printable_answer<answers::DataserverIdentity>(answer);
  if (!answer.ok()) asked_.erase(slot);
  if (told.ok() && told->directory) heard_[slot] = {{told->directory, told->unit}, told->unit == unit_of_join(address)};
}

}  // namespace mendfs::metaserver
