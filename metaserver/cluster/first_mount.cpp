// RingKeeper: the first mount names the dataservers, and the ring is made of them.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "metaserver/cluster/ring_keeper.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"

namespace mendfs::metaserver {

Task<Result<void>> RingKeeper::ensure_ring(FirstMount mount) {
  std::vector<std::string> named;
  if (!mount.addresses.empty()) {
    MENDFS_CO_TRY(named, normalise_addresses(mount.addresses));
  }
  while (true) {
    const Result<std::optional<RingState>> ring = state();
    if (!ring.ok()) co_return ring.error();
    if (*ring) {
      if (named.empty()) co_return Result<void>();
      MENDFS_CO_TRY_VOID(follow_moves((*ring)->cluster.addresses, named));
      // A command line need not know those that have joined since.
      std::vector<std::string> known = (*ring)->cluster.addresses;
      while (known.size() > named.size() && (*ring)->slots[known.size() - 1].born_generation.is_zero())
        known.pop_back();
      co_return compare_addresses(known, named);
    }
    if (named.empty())
      co_return Error{ErrorCode::Unavailable,
                      "this metaserver is new: its first mount names the dataservers, as in: fuseclient <mountpoint> "
                      "<metaserver> 2222 3333"};
    if (!creating_) {
      // On its own, so that it goes on when this caller gives up; another caller waits for the same.
      creating_ = true;
      FirstMount first{.addresses = named, .root_uid = mount.root_uid, .root_gid = mount.root_gid};
      scope_.spawn(run_creation(std::move(first)));
    }
    while (creating_) (void)co_await changed_.next();
    if (!creation_.ok()) co_return creation_;
  }
}

/// Replaces addresses at which dataservers have been.
Result<void> RingKeeper::follow_moves(const std::vector<std::string>& ring, std::vector<std::string>& named) {
  for (Slot slot = 0; slot < std::min(ring.size(), named.size()); ++slot) {
    MENDFS_TRY(const FormerAddresses former, core_.submitter.checked(core_.names.former_addresses(slot)));
    const auto& known = former.addresses;
    if (std::find(known.begin(), known.end(), named[slot]) != known.end()) named[slot] = ring[slot];
  }
  return {};
}

Task<void> RingKeeper::run_creation(FirstMount mount) {
  creation_ = co_await create(std::move(mount));
  creating_ = false;
  changed_.notify_all();
}

Task<Result<void>> RingKeeper::create(FirstMount mount) {
  MakeCluster command;
  command.block_size = core_.redundancy.block_size;
  command.copy_count = core_.redundancy.copy_count;
  command.write_min = core_.redundancy.write_min;
  if (command.copy_count > mount.addresses.size())
    co_return Error{ErrorCode::Refused,
                    fmt::format("the metaserver was started with --copies {}, which needs as many dataservers, and the "
                                "mount names {}",
                                command.copy_count, mount.addresses.size())};
  if (proposed_cluster_.is_zero()) proposed_cluster_ = {core_.env.random.next(), core_.env.random.next()};
  command.cluster = proposed_cluster_;
  command.name_seed = core_.env.random.next();
  command.root_uid = mount.root_uid;
  command.root_gid = mount.root_gid;
  std::vector<std::string> addresses = mount.addresses;
  Result<std::vector<Candidate>> candidates = co_await reserve_all(std::move(addresses), command.cluster);
  if (!candidates.ok()) co_return candidates.error();
  for (const Candidate& candidate : *candidates)
    command.slots.push_back({.address = candidate.address, .generation = candidate.identity->generation});
  core_.env.log.info("a new filesystem is made cluster={} dataservers={}", to_string(command.cluster),
                     command.slots.size());
  Command::Body body = std::move(command);
  const Result<Outcome> outcome = co_await core_.submitter.submit_durable(std::move(body));
  MENDFS_CO_TRY_VOID(refusal_of(outcome));
  MENDFS_CO_TRY_VOID(begin_calling());
  co_await until_adopted(core_.now() + timing::kHeartbeatTimeout);
  co_return Result<void>();
}

Task<Result<std::vector<Candidate>>> RingKeeper::reserve_all(std::vector<std::string> addresses, ClusterId cluster) {
  const Time deadline = core_.now() + timing::kRingCreationMax;
  std::vector<Candidate> candidates;
  for (std::string& address : addresses)
    candidates.push_back({.address = std::move(address), .identity = {}, .refusal = {}});
  while (true) {
    std::vector<Task<bool>> calls;
    const Time until = std::min(deadline, core_.now() + timing::kHeartbeatEvery);
    for (Candidate& candidate : candidates) {
      if (!candidate.identity) calls.push_back(reserve_one(&candidate, cluster, until));
    }
    (void)co_await all_of(core_.env.loop, std::move(calls));
    const Result<void> fit = check_candidates(candidates);
    if (fit.ok()) co_return candidates;
    if (fit.code() != ErrorCode::Unavailable || core_.now() + timing::kReserveEvery >= deadline) co_return fit.error();
    co_await sleep_for(core_.env.loop, timing::kReserveEvery);
  }
}

Task<bool> RingKeeper::reserve_one(Candidate* candidate, ClusterId cluster, Time deadline) {
  protocol::ReserveRequest request;
  request.cluster = cluster;
  Result<Address> address = parse_address(candidate->address);
  Result<protocol::ReserveReply> reply = co_await protocol::call_control<protocol::ReserveRequest>(
      core_.env.network, std::move(*address), std::move(request), deadline);
  if (reply.ok()) {
    candidate->identity = std::move(reply->identity);
  } else if (reply.code() == ErrorCode::Refused) {
    candidate->refusal = Error{ErrorCode::Refused, "dataserver " + candidate->address + ": " + reply.error().message};
  }
  co_return reply.ok();
}

/// So that a first mount does not begin with a second of waiting.
Task<void> RingKeeper::until_adopted(Time deadline) {
  while (core_.now() < deadline) {
    const Result<std::optional<RingState>> ring = state();
    if (!ring.ok()) co_return;
    bool ready = true;
    for (Slot slot = 0; slot < watch_->slot_count(); ++slot) {
      ready = ready && watch_->view(slot).reachable && (*ring)->slots[slot].confirmed_term != 0;
    }
    if (ready) co_return;
    (void)co_await changed_.next().until(deadline);
  }
}

}  // namespace mendfs::metaserver
