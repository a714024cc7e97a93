#include "dataserver/service/obedience.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>

#include "protocol/common/timing.h"

namespace mendfs::dataserver {

namespace {

bool is_refused(const store::Superblock& superblock, const Uuid& group) {
  return std::ranges::find(superblock.refused_groups, group) != superblock.refused_groups.end();
}

void refuse_all(store::Superblock& superblock, const std::vector<Uuid>& groups) {
  for (const Uuid& group : groups)
    if (!group.is_zero() && !is_refused(superblock, group)) superblock.refused_groups.push_back(group);
}

/// Metadata that was restored may know less.
void take_stores(std::vector<protocol::ConfirmedStore>& known, const std::vector<protocol::ConfirmedStore>& told) {
  known.resize(std::max(known.size(), told.size()));
  for (std::size_t slot = 0; slot < told.size(); ++slot)
    if (told[slot].term >= known[slot].term) known[slot] = told[slot];
}

}  // namespace

/// After a restart of this process the leader's next call may still be under way.
bool LeaderCalls::may_be_alive(Time now) const {
  return now < std::max(started, heard.value_or(Time::min())) + timing::kLeaderSilent;
}

protocol::LeadReply answer_lead(store::Superblock& superblock, const protocol::LeadRequest& request,
                                const LeaderCalls& calls, Time now) {
  protocol::Leader& leader = superblock.leader;
  refuse_all(superblock, request.refused_groups);
  protocol::LeadReply reply;
  const bool is_elsewhere = leader.place != request.caller.place;
  reply.is_calling = !leader.start.is_zero() && !is_refused(superblock, leader.group) && is_elsewhere &&
                     !request.is_elected && calls.may_be_alive(now);
  const bool is_follower = leader.start == request.previous && !reply.is_calling;
  const bool may_lead = leader.start.is_zero() || leader.start == request.caller.start || is_follower;
  if (may_lead && !is_refused(superblock, request.caller.group)) {
    if (superblock.adopted) {
      superblock.metadata_epoch = std::max(superblock.metadata_epoch, leader.epoch);
      leader = request.caller;
      take_stores(superblock.stores, request.stores);
    }
    reply.is_obeyed = true;
    reply.is_calling = false;
  }
  reply.refused_groups = superblock.refused_groups;
  reply.leader = leader;
  reply.durable_index = superblock.metadata_index;
  reply.inode_high = superblock.inode_high;
  // Restored metadata must begin above each epoch that mounts may know, also one in which no term was granted.
  reply.term = std::max(superblock.term_granted, superblock.metadata_epoch << kEpochShift);
  reply.fence = superblock.fence_number;
  if (superblock.adopted) reply.level = superblock.level;
  return reply;
}

Result<void> refuse_group(store::Superblock& superblock, const Uuid& group, const LeaderCalls& calls, Time now) {
  protocol::Leader& leader = superblock.leader;
  if (superblock.adopted && calls.may_be_alive(now))
    return Error{ErrorCode::Busy, fmt::format("the metaserver at {} may still lead", leader.address)};
  // Who was left over from a group that was given up has older names than the group that came after it.
  if (is_refused(superblock, group) && !leader.group.is_zero() && !is_refused(superblock, leader.group))
    return Error{ErrorCode::Exists,
                 fmt::format("this metaserver's group was given up before, and a newer one has led since, last at {}: "
                             "start or recover that one",
                             leader.address)};
  if (!leader.start.is_zero() && leader.group.is_zero()) leader.group = group;
  refuse_all(superblock, {group, leader.group});
  return {};
}

Result<void> check_leader(const store::Superblock& superblock, const Uuid& start) {
  const protocol::Leader& leader = superblock.leader;
  if (is_refused(superblock, leader.group))
    return Error{ErrorCode::Stale, "the group of metaservers that led here was given up"};
  if (leader.start.is_zero() || leader.start == start) return {};
  return Error{ErrorCode::Stale, fmt::format("the metaserver at {} leads this filesystem", leader.address)};
}

bool record_leader(store::Superblock& superblock, const protocol::HeartbeatRequest& request) {
  const std::string address = request.metaserver.substr(0, request.metaserver.find(','));
  const Uuid group = superblock.leader.start == request.start ? superblock.leader.group : Uuid{};
  const protocol::Leader caller{request.epoch, request.start, address, request.place, group};
  if (superblock.leader == caller) return false;
  superblock.leader = caller;
  return true;
}

}  // namespace mendfs::dataserver
