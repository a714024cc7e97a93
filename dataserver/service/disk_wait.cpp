#include "dataserver/service/disk_wait.h"

#include <fmt/core.h>

#include <chrono>
#include <memory>
#include <utility>

#include "env/addresses.h"
#include "env/future.h"
#include "protocol/common/timing.h"
#include "rpc/client.h"

namespace mendfs::dataserver {
namespace {

/// The leader then hears of a wait within half a second.
constexpr auto kProbeEvery = std::chrono::milliseconds(250);

struct Probe {
  bool is_under_way = false;
  std::optional<DiskWait> wait;  // from the last probe that came back
};

void send_probe(Loop* own, const WatchedLoop& watched, const std::shared_ptr<Probe>& probe) {
  probe->is_under_way = true;
  watched.loop->post_from_thread([own, probe, describe = watched.describe] {
    own->post_from_thread([probe, wait = describe()] { *probe = {false, wait}; });
  });
}

/// Any of them may lead by now.
Task<void> tell_metaservers(Loop* loop, Network* network, DiskWait wait) {
  std::vector<rpc::Value> parameters;
  parameters.emplace_back(wait.cluster);
  parameters.emplace_back(wait.slot);
  parameters.emplace_back(wait.sentence);
  const Time deadline = loop->now() + timing::kHeartbeatEvery;
  std::vector<Task<Result<rpc::Value>>> calls;
  calls.reserve(wait.metaservers.size());
  for (const Address& metaserver : wait.metaservers)
    calls.push_back(rpc::call(*network, metaserver, "ring.waits_for_disk", parameters, deadline));
  (void)co_await all_of(*loop, std::move(calls));
}

}  // namespace

std::string disk_wait_sentence(const std::string& directory) {
  return fmt::format("it waits for its disk ({})", directory);
}

std::optional<DiskWait> disk_wait_of(const store::Superblock& superblock, const std::string& directory) {
  Result<std::vector<Address>> metaservers = parse_addresses(superblock.metaserver);
  if (!superblock.adopted || !metaservers.ok()) return std::nullopt;
  return DiskWait{std::move(*metaservers), to_string(superblock.cluster), superblock.slot,
                  disk_wait_sentence(directory)};
}

Task<void> watch_loop(Loop* own, Network* network, WatchedLoop watched) {
  const auto probe = std::make_shared<Probe>();
  while (true) {
    if (!probe->is_under_way)
      send_probe(own, watched, probe);
    else if (std::optional<DiskWait> wait = probe->wait; wait && watched.is_in_disk_sleep())
      co_await tell_metaservers(own, network, std::move(*wait));
    co_await sleep_for(*own, kProbeEvery);
  }
}

}  // namespace mendfs::dataserver
