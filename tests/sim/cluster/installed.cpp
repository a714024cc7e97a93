#include "tests/sim/cluster/installed.h"

#include <utility>
#include <vector>

#include "env/future.h"
#include "mend/setup/cluster_steps.h"
#include "protocol/meta/metaservers.h"
#include "tests/sim/cluster/by_path.h"

namespace mendfs::sim {
namespace {

/// The leader refuses a step while a server is still starting, and `mend` repeats the step too.
Task<Result<void>> take_setup_step(Loop& loop, protocol::Metaservers& metaservers, std::string method,
                                   std::vector<rpc::Value> parameters) {
  for (const Time deadline = loop.now() + 60s;; co_await sleep_for(loop, 200ms)) {
    const Result<rpc::Value> answer = co_await metaservers.call(method, parameters, 10s);
    if (answer.ok()) co_return Result<void>();
    if (loop.now() >= deadline) co_return answer.error();
  }
}

Task<Result<void>> take_setup_steps(Env& env, Cluster& cluster, client::Filesystem& filesystem) {
  const std::vector<std::size_t> hosts = cluster.hosts();
  const InstalledSettings settings = installed_settings(hosts.size());
  protocol::Metaservers metaservers(env.loop, env.network, cluster.meta_addresses());
  const std::vector<rpc::Value> stripes{"/", 0, 0, settings.block_size, settings.stripe_size, settings.audit};
  MENDFS_CO_TRY_VOID(co_await take_setup_step(env.loop, metaservers, "ns.set_redundancy", stripes));
  const protocol::FolderRequest trash = folder_request(folder_op::Set{{.trash = settings.trash.count()}});
  MENDFS_CO_TRY_VOID(co_await filesystem.ask_folder(trash));
  for (std::size_t joined = 1; joined < hosts.size(); ++joined) {
    const std::vector<Slot> slots = cluster.slots_on(hosts[joined]);
    for (const Slot slot : slots) {
      const std::vector<rpc::Value> address(1, rpc::Value(to_string(cluster.data_address(slot))));
      MENDFS_CO_TRY_VOID(co_await take_setup_step(env.loop, metaservers, "ring.add_server", address));
    }
    if (joined + 1 != mend::kProtectedCopies) continue;
    const std::vector<rpc::Value> copies{"/", settings.redundancy.copy_count, settings.redundancy.write_min, 0};
    MENDFS_CO_TRY_VOID(co_await take_setup_step(env.loop, metaservers, "ns.set_redundancy", copies));
  }
  co_return Result<void>();
}

}  // namespace

InstalledSettings installed_settings(std::size_t host_count) {
  const metaserver::MetaServerOptions defaults;
  const bool is_protected = host_count >= mend::kProtectedCopies;
  return {.member_count = host_count >= mend::kGroupSize ? mend::kGroupSize : 1,
          .redundancy = {.copy_count = is_protected ? mend::kProtectedCopies : kCopyCountDefault,
                         .write_min = is_protected ? mend::kProtectedWriteMin : kCopyCountDefault,
                         .replace_after = defaults.plan.replace_after},
          .block_size = mend::kFirstBlockSize,
          .stripe_size = mend::kFirstStripeSize,
          .audit = mend::kFirstAudit,
          .trash = std::chrono::hours(mend::kProtectedTrashHours)};
}

Task<std::string> install(Env& env, Cluster& cluster, client::Filesystem& filesystem) {
  const Result<void> done = co_await take_setup_steps(env, cluster, filesystem);
  co_return done.ok() ? std::string() : "the cluster cannot be installed: " + done.error().message;
}

}  // namespace mendfs::sim
