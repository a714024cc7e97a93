#include "metaserver/placement/cluster_creator.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "metaserver/placement/pool_plan.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {

Task<Result<void>> ClusterCreator::ensure_cluster(FirstMount mount) {
  std::vector<std::string> named;
  if (!mount.addresses.empty()) {
    MENDFS_CO_TRY(named, normalise_addresses(mount.addresses));
  }
  while (true) {
    const Result<SharedRing> ring = leading_.map.state();
    if (!ring.ok()) co_return ring.error();
    if (*ring) {
      if (named.empty()) co_return Result<void>();
      MENDFS_CO_TRY_VOID(follow_moves((*ring)->cluster.addresses, named));
      // A command line need not name the dataservers that have joined later.
      std::vector<std::string> known = (*ring)->cluster.addresses;
      while (known.size() > named.size() && (*ring)->slots[known.size() - 1].born_generation.is_zero())
        known.pop_back();
      co_return compare_addresses(known, named);
    }
    if (named.empty())
      co_return Error{ErrorCode::Unavailable,
                      "this metaserver is new: the first mount or gateway must name the dataservers after the "
                      "metaserver, as in: 1111 2222 3333"};
    if (!creating_) {
      // The creation runs in a task of its own, so it goes on if this caller gives up. Other callers wait for the same
      // task.
      creating_ = true;
      FirstMount first{.addresses = named, .root_uid = mount.root_uid, .root_gid = mount.root_gid};
      scope_.spawn(run_creation(std::move(first)));
    }
    while (creating_) (void)co_await attempt_ended_.next();
    if (!creation_.ok()) co_return creation_;
  }
}

/// Replaces former addresses of dataservers in `named` with their present ones.
Result<void> ClusterCreator::follow_moves(const std::vector<std::string>& ring, std::vector<std::string>& named) {
  for (Slot slot = 0; slot < std::min(ring.size(), named.size()); ++slot) {
    MENDFS_TRY(const FormerAddresses former, leading_.names.former_addresses(slot));
    const auto& known = former.addresses;
    if (std::find(known.begin(), known.end(), named[slot]) != known.end()) named[slot] = ring[slot];
  }
  return {};
}

Task<void> ClusterCreator::run_creation(FirstMount mount) {
  creation_ = co_await create(std::move(mount));
  creating_ = false;
  attempt_ended_.notify_all();
  leading_.map.changed().notify_all();
}

Task<Result<void>> ClusterCreator::create(FirstMount mount) {
  MENDFS_ASSERT(creating_ && leading_.map.watch() == nullptr);
  MakeCluster command;
  command.block_size = redundancy_.block_size;
  command.copy_count = redundancy_.copy_count;
  command.write_min = redundancy_.write_min;
  if (command.copy_count > mount.addresses.size())
    co_return Error{
        ErrorCode::Refused,
        fmt::format("the metaserver was started with --copies {}, which needs as many dataservers, but this "
                    "client names {}",
                    command.copy_count, mount.addresses.size())};
  if (command.write_min > command.copy_count)
    co_return Error{ErrorCode::Refused,
                    fmt::format("the metaserver was started with --write-min {}, but makes only {} copies: start it "
                                "again with a lower --write-min, or with more --copies",
                                command.write_min, command.copy_count)};
  if (proposed_cluster_.is_zero()) proposed_cluster_ = {leading_.env.random.next(), leading_.env.random.next()};
  command.cluster = proposed_cluster_;
  command.name_seed = leading_.env.random.next();
  command.root_uid = mount.root_uid;
  command.root_gid = mount.root_gid;
  std::vector<std::string> addresses = mount.addresses;
  Result<std::vector<Candidate>> candidates = co_await reserve_all(std::move(addresses), command.cluster);
  if (!candidates.ok()) co_return candidates.error();
  std::vector<protocol::ReserveReply> told;
  told.reserve(candidates->size());
  Level level = newest_level();
  for (const Candidate& candidate : *candidates) {
    command.slots.push_back({candidate.address, candidate.identity->generation, candidate.told.location});
    told.push_back(candidate.told);
    level = std::min(level, candidate.identity->release.newest);
  }
  for (const Candidate& candidate : *candidates)
    MENDFS_CO_TRY_VOID(check_release("dataserver " + candidate.address, candidate.identity->release, level));
  MENDFS_CO_TRY_VOID(co_await leading_.submitter.raise_level(level));
  command.pool = first_pool(options_, redundancy_, told);
  leading_.env.log.info("a new filesystem is made cluster={} dataservers={}", to_string(command.cluster),
                        command.slots.size());
  Command::Body body = std::move(command);
  MENDFS_CO_TRY_VOID(co_await leading_.commit(std::move(body)));
  MENDFS_CO_TRY_VOID(heartbeats_.start());
  co_await until_adopted(leading_.loop.now() + timing::kHeartbeatTimeout);
  co_return Result<void>();
}

Task<Result<std::vector<Candidate>>> ClusterCreator::reserve_all(std::vector<std::string> addresses,
                                                                 ClusterId cluster) {
  const Time deadline = leading_.loop.now() + timing::kRingCreationMax;
  std::vector<Candidate> candidates;
  candidates.reserve(addresses.size());
  for (std::string& address : addresses)
    candidates.push_back({.address = std::move(address), .identity = {}, .refusal = {}});
  while (true) {
    std::vector<Task<bool>> calls;
    const Time until = std::min(deadline, leading_.loop.now() + timing::kHeartbeatEvery);
    for (Candidate& candidate : candidates) {
      if (!candidate.identity) calls.push_back(reserve_one(&candidate, cluster, until));
    }
    (void)co_await all_of(leading_.loop, std::move(calls));
    const Result<void> fit = check_candidates(candidates);
    if (fit.ok()) co_return candidates;
    if (fit.code() != ErrorCode::Unavailable || leading_.loop.now() + timing::kReserveEvery >= deadline)
      co_return fit.error();
    co_await sleep_for(leading_.loop, timing::kReserveEvery);
  }
}

Task<bool> ClusterCreator::reserve_one(Candidate* candidate, ClusterId cluster, Time deadline) {
  protocol::ReserveRequest request;
  request.cluster = cluster;
  request.level = newest_level();
  const Result<Address> address = parse_address(candidate->address);
  Result<protocol::ReserveReply> reply =
      co_await protocol::call_control<protocol::ReserveRequest>(leading_.env.network, *address, request, deadline);
  // The level is not chosen yet, and a dataserver of the release before knows only the lower one.
  if (reply.code() == ErrorCode::Refused && level_in_use() < request.level) {
    request.level = level_in_use();
    reply =
        co_await protocol::call_control<protocol::ReserveRequest>(leading_.env.network, *address, request, deadline);
  }
  if (reply.ok()) {
    candidate->identity = reply->identity;
    candidate->told = std::move(*reply);
  } else if (reply.code() == ErrorCode::Refused) {
    candidate->refusal = Error{ErrorCode::Refused, "dataserver " + candidate->address + ": " + reply.error().message};
  }
  co_return reply.ok();
}

/// Waits until all dataservers have a term, so that the first mount does not begin with a second of waiting.
Task<void> ClusterCreator::until_adopted(Time deadline) {
  while (leading_.loop.now() < deadline) {
    const Result<SharedRing> ring = leading_.map.state();
    if (!ring.ok()) co_return;
    bool ready = true;
    for (Slot slot = 0; slot < leading_.map.watch()->slot_count(); ++slot) {
      ready = ready && leading_.map.watch()->view(slot).reachable && (*ring)->slots[slot].confirmed_term != 0;
    }
    if (ready) co_return;
    (void)co_await leading_.map.changed().next().until(deadline);
  }
}

}  // namespace mendfs::metaserver
