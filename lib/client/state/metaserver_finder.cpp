#include "client/state/metaserver_finder.h"

#include <algorithm>
#include <utility>

#include "answers/dataserver_status.h"
#include "env/addresses.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"
#include "rpc/client.h"

namespace mendfs::client {

Task<void> MetaserverFinder::run() {
  // Each dataserver knows the answer, so a large cluster is asked in turns.
  constexpr std::uint32_t kAskedMax = 8;
  Slot next = 0;
  for (;;) {
    co_await sleep_for(loop_, timing::kRetryBackoffMax);
    for (std::uint32_t i = 0; i < std::min(servers_.count(), kAskedMax); ++i) {
      if (loop_.now() - meta_.heard() < timing::kCacheTrust) break;
      const Slot slot = next;
      next = (next + 1) % servers_.count();
      if (servers_.channel(slot).address() == Address()) continue;
      const Result<std::vector<Address>> told = co_await ask(servers_.channel(slot).address());
      if (told.ok()) meta_.hear_of_metaservers(*told);
    }
  }
}

Task<Result<std::vector<Address>>> MetaserverFinder::ask(Address dataserver) {
  const Time deadline = loop_.now() + timing::kPeerSilentMax;
  MENDFS_CO_TRY(const rpc::Value answer,
                co_await rpc::call(network_, std::move(dataserver), "node.identity", {}, deadline));
  MENDFS_CO_TRY(const auto identity, rpc::from_value<answers::DataserverIdentity>(answer));
  if (!identity.membership) co_return Error{ErrorCode::Malformed, "an answer without metaservers"};
  co_return parse_addresses(identity.membership->metaservers);
}

}  // namespace mendfs::client
