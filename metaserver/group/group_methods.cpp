#include "metaserver/group/group_methods.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "answers/group.h"
#include "metaserver/group/restore.h"
#include "metaserver/raft/survivor.h"
#include "protocol/common/timing.h"
#include "protocol/control/control_call.h"
#include "protocol/control/method_adder.h"
#include "rpc/answer.h"
#include "rpc/arguments.h"

namespace mendfs::metaserver {

using rpc::Value;

namespace {

/// A member that has said nothing for so long may have lost its directory.
constexpr auto kLostAfter = std::chrono::seconds(2);

constexpr auto kHandOverMax = std::chrono::milliseconds(300);

/// Of a change of the members: then those who ask are told that it has not reached enough of them.
constexpr auto kMembersChangeMax = std::chrono::seconds(10);

const char* name_of(raft::Role role) {
  if (role == raft::Role::Leader) return "leader";
  return role == raft::Role::Candidate ? "candidate" : "follower";
}

}  // namespace

void GroupMethods::add_to(rpc::MethodTable& methods) {
  const auto add = protocol::method_adder(methods, this);
  methods.add_packed(raft::IntroduceRequest::kMethod,
                     "For metaservers: who this one is, and to which group it belongs.",
                     [this](std::string) { return introduce(); });
  add("meta.members", "S:",
      "meta.members(): the metaservers, and whether this one leads: {'leads': True, 'leader': 'm0:1111', 'epoch': '7', "
      "'members': ['m0:1111', 'm1:1111', 'm2:1111'], 'cluster': '...'}. Any of them answers",
      &GroupMethods::members, Rights::Status);
  add("meta.status", "S:",
      "meta.status(): how the group is, as this metaserver sees it: leader, or why there is none; term; how far each "
      "member has the log. Any of them answers",
      &GroupMethods::status, Rights::Status);
  add("meta.add", "b:s",
      "meta.add(address): the metaserver there becomes a member. Its directory must be blank: start it with --join. It "
      "votes once it has caught up. Example: meta.add('m1:1111') -> True",
      &GroupMethods::add_member);
  add("meta.remove", "b:s",
      "meta.remove(address): the metaserver there is no member any more. Example: meta.remove('m1:1111') -> True",
      &GroupMethods::remove_member);
  add("meta.transfer", "b:s",
      "meta.transfer(address): lets another member lead. Example: meta.transfer('m1:1111') -> True",
      &GroupMethods::transfer);
}

std::string GroupMethods::who_leads() const {
  if (member_.group().is_zero() && !member_.rescue_news().empty()) return member_.rescue_news();
  const raft::Replica* replica = member_.replica();
  const bool is_lost = member_.standing().leader.is_zero() && raft::find_survivor(met_) != nullptr;
  if (is_lost) return "no metaserver leads: " + why_no_leader();
  if (replica == nullptr) return member_.waits_for().empty() ? "this metaserver is starting" : member_.waits_for();
  const raft::Member* leader = replica->configuration().find(member_.standing().leader);
  if (leader != nullptr) return fmt::format("the metaserver at {} leads", leader->address);
  const raft::Introduction self = member_.introduce();
  if (!member_.lacked_filesystem().empty()) return why_no_leader();
  if (self.group.is_zero() && !self.addresses.empty()) return "waiting for the others of the configuration file";
  if (self.group.is_zero()) return "waiting to be added to a group of metaservers: mend meta add " + self.address;
  return "no metaserver leads: " + why_no_leader();
}

/// Requires: there is a replica, or a survivor.
std::string GroupMethods::why_no_leader() const {
  if (member_.group().is_zero() && !member_.rescue_news().empty()) return member_.rescue_news();
  if (const raft::Introduction* survivor = raft::find_survivor(met_))
    return fmt::format(
        "most directories of the group are empty, or in another place than before (host name, machine or path). Unless "
        "they can be put back, go on with the one that has the most: mend meta recover {}",
        survivor->address);
  if (const std::string filesystem = member_.lacked_filesystem(); !filesystem.empty())
    return fmt::format(
        "the directory of the metaserver at {0} is blank, and its host belongs to the filesystem {1}. It is a spare "
        "until a leader adds it (mend meta add {0}). Start the metaservers that have the metadata, which \"mend "
        "status\" names, and mount their disks. If "
        "all have lost it, use \"mend checkpoint restore --from-dataservers HOST:PORT\" with any dataserver: see "
        "\"Restore from the dataservers\" in backup.md. Keep the directories of the dataservers: they have the only "
        "copy of the files",
        member_.introduce().address, filesystem);
  if (const std::string place = member_.former_place(); !place.empty())
    return fmt::format("this directory was in another place before ({}): here it votes once a leader has admitted it",
                       place);
  return member_.replica()->status().why_no_leader;
}

Task<std::string> GroupMethods::introduce() {
  const Result<raft::Introduction> introduction = member_.introduce();
  co_return protocol::pack_control_reply(introduction);
}

Task<Result<Value>> GroupMethods::members(Parameters) {
  MENDFS_CO_TRY(const std::optional<ClusterRecord> cluster, member_.names().cluster());
  MENDFS_CO_TRY(const std::uint64_t epoch, member_.names().epoch());
  answers::GroupMembers out;
  out.leads = is_serving_();
  out.epoch = epoch;
  out.level = std::uint32_t{member_.names().level()};
  out.cluster = cluster ? to_string(cluster->cluster) : std::string();
  if (const raft::Replica* replica = member_.replica()) {
    for (const raft::Member& member : replica->configuration().members) {
      const raft::Introduction self = member_.introduce();
      out.members.push_back(member.id == self.id ? self.address : member.address);
      if (member.id == member_.standing().leader) out.leader = member.address;
    }
  }
  answers::MembersAndReferral answer{out, std::nullopt};
  if (out.leader.empty()) answer.referral = refer_();
  co_return rpc::to_value(answer);
}

Task<Result<Value>> GroupMethods::status(Parameters) {
  const raft::Replica* replica = member_.replica();
  if (replica == nullptr) co_return Error{ErrorCode::Unavailable, who_leads()};
  const raft::Status status = replica->status();
  answers::GroupStatus out;
  out.role = name_of(status.role);
  out.term = status.term;
  out.why_no_leader = status.leader.is_zero() ? why_no_leader() : std::string();
  out.first = status.first;
  out.last = status.last;
  out.committed = status.commit;
  out.is_changing = replica->configuration().index > status.commit;
  for (const raft::MemberStatus& member : status.members) {
    if (member.member.id == status.leader) out.leader = member.member.address;
    answers::GroupMember& described = out.members.emplace_back();
    described.address = member.member.address;
    described.id = to_string(member.member.id);
    described.votes = member.member.votes;
    described.is_self = member.is_self;
    described.is_replaced = member.is_replaced || (status.leader.is_zero() && raft::is_gone(member.member, met_));
    if (member.silent_for)
      described.silent_ms = std::chrono::duration_cast<std::chrono::milliseconds>(*member.silent_for).count();
    described.has = member.match;
  }
  co_return rpc::to_value(out);
}

Result<void> GroupMethods::ask_leader(const std::function<Result<void>(raft::Raft&)>& ask) {
  if (member_.replica() == nullptr || !member_.standing().leads) return Error{ErrorCode::Unavailable, who_leads()};
  return member_.replica()->ask(ask);
}

Task<void> GroupMethods::until_changed(Time deadline) {
  auto changed = member_.changed().next();
  (void)co_await changed.until(deadline);
}

Task<Result<void>> GroupMethods::change_members(std::function<Result<void>(raft::Raft&)> change) {
  const Time deadline = env_.loop.now() + kMembersChangeMax;
  Result<void> begun = ask_leader(change);
  while (begun.code() == ErrorCode::Busy && env_.loop.now() < deadline) {
    co_await until_changed(deadline);
    begun = ask_leader(change);
  }
  MENDFS_CO_TRY_VOID(begun);
  const raft::Index index = member_.replica()->configuration().index;
  while (member_.standing().leads && env_.loop.now() < deadline) {
    if (member_.replica()->status().commit >= index) co_return Result<void>();
    co_await until_changed(deadline);
  }
  co_return Error{ErrorCode::OutcomeUnknown,
                  "too few metaservers answer: mend meta status tells later who is a member"};
}

Task<Result<raft::Introduction>> GroupMethods::meet(std::string address) {
  MENDFS_CO_TRY(Address parsed, parse_address(address));
  address = to_string(parsed);
  Result<raft::Introduction> met = co_await protocol::call_control<raft::IntroduceRequest>(
      env_.network, std::move(parsed), raft::IntroduceRequest(), env_.loop.now() + timing::kHeartbeatTimeout);
  if (met.ok()) co_return std::move(*met);
  if (met.code() == ErrorCode::NotFound)
    co_return Error{ErrorCode::Refused, fmt::format("the server at {} is no metaserver", address)};
  co_return Error{ErrorCode::Refused,
                  fmt::format("no metaserver answers at {}: start it there, with --join in an empty "
                              "directory ({})",
                              address, met.error().message)};
}

/// Its directory is blank, or has been in this group.
bool GroupMethods::may_join(const raft::Introduction& met) const {
  return met.group.is_zero() || met.group == member_.introduce().group;
}

Task<void> GroupMethods::keep_members() {
  std::vector<raft::Introduction> answers;
  if (member_.standing().leader.is_zero()) answers = co_await member_.meet_others();
  met_ = std::move(answers);
  if (!member_.standing().leads) co_return;
  const raft::Introduction self = member_.introduce();
  (void)ask_leader([&](raft::Raft& raft) { return raft.move_member(self.id, self.address); });
  const std::vector<raft::MemberStatus> members = member_.replica()->status().members;
  for (const raft::MemberStatus& lost : members) {
    if (lost.is_self || (!lost.is_replaced && lost.silent_for && *lost.silent_for < kLostAfter)) continue;
    const Result<raft::Introduction> met = co_await meet(lost.member.address);
    if (!met.ok() || met->id == lost.member.id || met->address != lost.member.address || !may_join(*met)) continue;
    const Result<void> added =
        ask_leader([&](raft::Raft& raft) { return raft.add_member(met->id, lost.member.address); });
    if (added.ok())
      env_.log.warn("a metaserver has another directory than before, which gets everything anew address={}",
                    lost.member.address);
  }
}

Task<Result<Value>> GroupMethods::add_member(Parameters parameters) {
  MENDFS_CO_TRY(const std::string address, rpc::as_text(parameters, 0, "address"));
  MENDFS_CO_TRY_VOID(ask_leader([](raft::Raft&) { return Result<void>(); }));
  MENDFS_CO_TRY(const raft::Introduction met, co_await meet(address));
  if (!may_join(met))
    co_return Error{ErrorCode::Refused, fmt::format("the metaserver at {} has a filesystem of its own: keep its "
                                                    "directory, and start it with --join and a new --dir",
                                                    address)};
  MENDFS_CO_TRY_VOID(check_release("the metaserver at " + address, met.release, level_in_use()));
  if (member_.restored_over() > 0 || is_accepting(env_.disk))
    co_return Error{ErrorCode::Unavailable, "the metadata is being restored: add metaservers when that has ended"};
  // The others will call it by the name that it has given itself.
  MENDFS_CO_TRY(const raft::Introduction again, co_await meet(met.address));
  if (again.id != met.id)
    co_return Error{ErrorCode::Refused,
                    fmt::format("the metaserver at {} calls itself {}, where another one answers: start it with an "
                                "address that all machines know",
                                address, met.address)};
  MENDFS_CO_TRY_VOID(co_await change_members([&](raft::Raft& raft) { return raft.add_member(met.id, met.address); }));
  env_.log.info("a metaserver becomes a member address={} id={}", met.address, to_string(met.id));
  co_return Value(true);
}

Result<raft::MemberId> GroupMethods::find(const std::string& address) const {
  MENDFS_TRY(const Address parsed, parse_address(address));
  const std::string wanted = to_string(parsed);
  if (member_.replica() != nullptr)
    for (const raft::Member& member : member_.replica()->configuration().members)
      if (member.address == wanted) return member.id;
  return Error{ErrorCode::Refused, fmt::format("the metaserver at {} is no member", wanted)};
}

Task<Result<Value>> GroupMethods::remove_member(Parameters parameters) {
  MENDFS_CO_TRY(const std::string address, rpc::as_text(parameters, 0, "address"));
  MENDFS_CO_TRY(const raft::MemberId id, find(address));
  MENDFS_CO_TRY_VOID(co_await change_members([&](raft::Raft& raft) { return raft.remove_member(id); }));
  env_.log.info("a metaserver is no member any more address={} id={}", address, to_string(id));
  co_return Value(true);
}

Task<bool> GroupMethods::let_lead(raft::MemberId id, Duration wait) {
  const Time deadline = env_.loop.now() + wait;
  while (member_.standing().leader != id && env_.loop.now() < deadline) co_await until_changed(deadline);
  co_return member_.standing().leader == id;
}

Task<Result<Value>> GroupMethods::transfer(Parameters parameters) {
  MENDFS_CO_TRY(const std::string address, rpc::as_text(parameters, 0, "address"));
  MENDFS_CO_TRY(const raft::MemberId id, find(address));
  MENDFS_CO_TRY_VOID(ask_leader([&](raft::Raft& raft) { return raft.transfer_to(id); }));
  const bool leads = co_await let_lead(id, timing::kHeartbeatTimeout);
  if (leads) co_return Value(true);
  co_return Error{ErrorCode::Refused, fmt::format("the metaserver at {} does not take over: does it run?", address)};
}

Task<void> GroupMethods::hand_over() {
  if (!member_.standing().leads || member_.is_alone()) co_return;
  const std::vector<raft::MemberStatus> members = member_.replica()->status().members;
  const auto next = std::max_element(members.begin(), members.end(), [](const auto& one, const auto& other) {
    const auto rank = [](const raft::MemberStatus& member) {
      return !member.is_self && member.member.votes ? member.match.value_or(0) : 0;
    };
    return rank(one) < rank(other);
  });
  if (ask_leader([&](raft::Raft& raft) { return raft.transfer_to(next->member.id); }).ok())
    (void)co_await let_lead(next->member.id, kHandOverMax);
}

}  // namespace mendfs::metaserver
