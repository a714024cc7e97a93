#include "metaserver/recovery/group_recovery.h"

#include <fmt/format.h>

#include <algorithm>

#include "metaserver/group/restore.h"
#include "metaserver/raft/survivor.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "rpc/answer.h"

namespace mendfs::metaserver {
namespace {

/// The pause lets the answer reach the caller before the metaserver ends.
constexpr auto kLeaveGroupAfter = std::chrono::milliseconds(300);

/// This metaserver is the first of `members`.
Result<void> check_members(const std::vector<raft::Introduction>& members) {
  const raft::Introduction& self = members.front();
  for (const raft::Introduction& member : members)
    if (member.hears_leader && (member.group == self.group || self.group.is_zero()))
      return Error{
          ErrorCode::Refused,
          fmt::format("the metaserver at {} leads or hears a leader: there is nothing to recover", member.address)};
  if (self.members.empty())
    return Error{
        ErrorCode::Refused,
        fmt::format("the directory of the metaserver at {} is blank: name one that has the metadata", self.address)};
  const raft::Introduction* best = raft::most_up_to_date(members, self.group);
  if (best == &self) return {};
  return Error{ErrorCode::Refused,
               fmt::format("the metaserver at {0} has more of the log: mend meta recover {0}", best->address)};
}

Result<void> check_dataservers(const RingSurvey& survey) {
  for (const RingAnswer& answer : survey.answers)
    if (answer.ring.hears_leader)
      return Error{
          ErrorCode::Refused,
          fmt::format(
              "dataserver {} hears the leader at {}, or has just started: if that leader is gone, try again in {} s",
              answer.ring.slot, answer.ring.leader.address, timing::kLeaderSilent.count())};
  if (survey.has_enough.ok()) return {};
  return Error{ErrorCode::Refused,
               "more than half of the dataservers are needed: " + survey.has_enough.error().message};
}

}  // namespace

void GroupRecovery::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "meta.recover",
               .signature = "S:b",
               .help = "meta.recover(is_meant): for a group that has lost its majority for good. This metaserver "
                       "starts anew as the only member of a new group, and the dataservers refuse the old one for "
                       "ever. With False nothing changes. It answers how far its log goes, how far the dataservers "
                       "were told, and who has not answered. Example: meta.recover(False) -> {'last': '70', 'told': "
                       "'72', 'missing_metaservers': ['m1:1111'], 'missing_dataservers': []}",
               .handler = [this](std::vector<rpc::Value> parameters) { return recover(std::move(parameters)); }});
}

Task<Result<rpc::Value>> GroupRecovery::recover(std::vector<rpc::Value> parameters) {
  const bool* is_meant = parameters.size() == 1 ? parameters[0].get<bool>() : nullptr;
  if (is_meant == nullptr) co_return Error{ErrorCode::InvalidArgument, "meta.recover takes True or False"};
  Mutex::Lock turn = co_await turn_.lock();
  MENDFS_CO_TRY(const Findings findings, co_await examine());
  if (*is_meant) {
    MENDFS_CO_TRY_VOID(co_await give_up_group(&findings));
    scope_.spawn(start_anew(std::move(turn)));
  }
  co_return rpc::to_value(describe(findings));
}

Task<Result<GroupRecovery::Findings>> GroupRecovery::examine() {
  Findings findings;
  findings.members = co_await member_.meet_others();
  MENDFS_CO_TRY_VOID(check_members(findings.members));
  MENDFS_CO_TRY(std::optional<RingState> ring, read_ring(findings));
  if (!ring) co_return findings;
  std::vector<std::string> no_others;
  findings.ring = co_await survey_ring(env_, std::move(*ring), Answers::MoreThanHalf, std::move(no_others));
  MENDFS_CO_TRY_VOID(check_dataservers(findings.ring));
  // A leader may have been elected meanwhile.
  findings.members.front() = member_.introduce();
  MENDFS_CO_TRY_VOID(check_members(findings.members));
  co_return findings;
}

/// Returns nothing if there is no filesystem yet. It applies the whole log first, because without a leader the state
/// stays as it was last saved.
Result<std::optional<RingState>> GroupRecovery::read_ring(Findings& findings) {
  MENDFS_TRY(const std::unique_ptr<Namespace> names, member_.names_with_whole_log());
  MENDFS_TRY(findings.epoch, names->epoch());
  MENDFS_TRY(std::optional<ClusterRecord> cluster, names->cluster());
  if (!cluster) return std::optional<RingState>();
  findings.cluster = cluster->cluster;
  RingState ring{};
  ring.cluster = std::move(*cluster);
  MENDFS_TRY(ring.lists, names->lists());
  return std::optional<RingState>(std::move(ring));
}

Task<Result<void>> GroupRecovery::give_up_group(const Findings* findings) {
  Restored present;
  present.over = std::max<std::uint64_t>(findings->epoch, 1);
  std::vector<Task<Result<protocol::RefuseGroupReply>>> calls;
  for (const RingAnswer& answer : findings->ring.answers) {
    MENDFS_CO_TRY(Address address, parse_address(answer.address));
    const protocol::RefuseGroupRequest request{.cluster = findings->cluster, .group = member_.group()};
    calls.push_back(
        protocol::call_control(env_.network, std::move(address), request, env_.loop.now() + timing::kControlTimeout));
    present.dataservers.push_back(answer.address);
  }
  const std::vector<Result<protocol::RefuseGroupReply>> replies = co_await all_of(env_.loop, std::move(calls));
  for (const Result<protocol::RefuseGroupReply>& reply : replies)
    if (reply.code() == ErrorCode::Exists) co_return Error{ErrorCode::Refused, reply.error().message};
  for (std::size_t i = 0; i < replies.size(); ++i)
    if (!replies[i].ok())
      co_return Error{
          ErrorCode::Refused,
          fmt::format("the dataserver at {} has not given up the old group ({}). Others may have, so the old "
                      "group cannot go on: stop its other members, and try again",
                      present.dataservers[i], replies[i].error().message)};
  co_return co_await ask_for_recovery(env_.disk, std::move(present));
}

Task<void> GroupRecovery::start_anew(Mutex::Lock turn) {
  co_await sleep_for(env_.loop, kLeaveGroupAfter);
  on_restore_();
  member_.fail(Error{ErrorCode::Unavailable, "it starts anew as the only member of a new group"});
  (void)turn;
}

answers::RecoveryFindings GroupRecovery::describe(const Findings& findings) {
  const raft::Introduction& self = findings.members.front();
  answers::RecoveryFindings out;
  out.last = self.last.index;
  for (const raft::Member& member : self.members) {
    const auto has_its_log = [&](const raft::Introduction& met) {
      return met.id == member.id || met.former == member.id;
    };
    if (std::ranges::none_of(findings.members, has_its_log)) out.missing_metaservers.push_back(member.address);
  }
  for (const Slot slot : findings.ring.newer.silent) out.missing_dataservers.push_back(slot);
  for (const RingAnswer& answer : findings.ring.answers) out.told = std::max(out.told, answer.ring.durable_index);
  return out;
}

}  // namespace mendfs::metaserver
