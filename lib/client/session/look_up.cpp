#include "client/session/look_up.h"

#include <string>
#include <utility>

namespace mendfs::client {

Task<Result<void>> look_up_all(Network& network, protocol::RingInfo ring, Time deadline) {
  for (Slot slot = 0; slot < ring.slots.size(); ++slot) {
    if (!ring.slots[slot].reachable || ring.slots[slot].address.empty()) continue;
    MENDFS_CO_TRY(Address address, parse_address(ring.slots[slot].address));
    const std::string name = to_string(address);
    const Result<void> known = co_await network.look_up(std::move(address), deadline);
    if (!known.ok())
      co_return Error{ErrorCode::Unavailable,
                      "this machine does not find dataserver " + std::to_string(slot) + ", " + name +
                          ", which the metaserver reaches: add its name to the DNS or to /etc/hosts (" +
                          known.error().message + ")"};
  }
  co_return Result<void>();
}

}  // namespace mendfs::client
