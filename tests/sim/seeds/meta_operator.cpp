#include "tests/sim/seeds/meta_operator.h"

#include <utility>
#include <vector>

#include "env/future.h"
#include "metaserver/group/restore.h"

namespace mendfs::sim {

MetaOperator::MetaOperator(Cluster& cluster)
    : cluster_(cluster),
      env_(cluster.world().process("meta operator").env()),
      metaservers_(env_.loop, env_.network, cluster.meta_addresses()) {}

void MetaOperator::restore_in_place() {
  cluster_.meta().kill();
  cluster_.meta().disk().put(metaserver::kRestoreName, "-\n");
  has_restored_ = true;
}

void MetaOperator::accept() {
  if (is_busy_ || !std::exchange(has_restored_, false)) return;
  is_busy_ = true;
  scope_.spawn(accept_when_served());
}

Task<void> MetaOperator::accept_when_served() {
  for (;;) {
    const Result<rpc::Value> accepted = co_await metaservers_.call("checkpoint.accept", {}, 10s);
    if (accepted.ok()) break;
    env_.log.info("the restore is not accepted: {}", accepted.error().message);
    co_await sleep_for(env_.loop, 1s);
  }
  is_busy_ = false;
}

void MetaOperator::rejoin(std::size_t member) {
  is_busy_ = true;
  scope_.spawn(leave_and_join(member));
}

Task<void> MetaOperator::leave_and_join(std::size_t member) {
  co_await until_membership_is(member, false);
  cluster_.world().after(Duration(0), [this, member] {
    cluster_.meta(member).kill();
    cluster_.meta(member).wipe();
    cluster_.start(cluster_.meta(member));
  });
  co_await sleep_for(env_.loop, 100ms);
  co_await until_membership_is(member, true);
  is_busy_ = false;
}

/// An answer may be lost, and the next call is refused then.
Task<void> MetaOperator::until_membership_is(std::size_t member, bool is_member) {
  for (;;) {
    std::vector<rpc::Value> parameters;
    parameters.emplace_back(to_string(cluster_.meta_address(member)));
    std::string method = is_member ? "meta.add" : "meta.remove";
    const Result<rpc::Value> answer = co_await metaservers_.call(std::move(method), std::move(parameters), 10s);
    if (answer.ok()) co_return;
    env_.log.info("the group is not changed: {}", answer.error().message);
    if (answer.error().message.find(is_member ? "a member already" : "is no member") != std::string::npos) co_return;
    if (answer.error().message.find("the leader cannot be removed") != std::string::npos) {
      std::vector<rpc::Value> other;
      other.emplace_back(to_string(cluster_.meta_address((member + 1) % cluster_.member_count())));
      (void)co_await metaservers_.call("meta.transfer", std::move(other), 10s);
    }
    co_await sleep_for(env_.loop, 500ms);
  }
}

}  // namespace mendfs::sim
