#include "metaserver/api/upgrade_methods.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <utility>

#include "answers/client_kind.h"
#include "answers/upgrade.h"
#include "metaserver/health/hosts.h"
#include "protocol/common/timing.h"
#include "rpc/answer.h"

namespace mendfs::metaserver {
namespace {

constexpr auto kUpgradeLookEvery = std::chrono::milliseconds(20);
/// The verdict waits this long for a new count of the files that cannot be read.
constexpr std::uint64_t kVerdictWaitSeconds = 5;
/// A member that is further behind would keep changes waiting while another one is away.
constexpr LogIndex kEntriesBehindMax = 1000;

std::size_t most_on_one_host(const std::vector<std::string>& hosts) {
  std::map<std::string, std::size_t> counts;
  std::size_t most = 0;
  for (const std::string& host : hosts) most = std::max(most, ++counts[host]);
  return most;
}

std::set<std::string> old_clients(const std::vector<Participant>& participants, Level level) {
  std::set<std::string> names;
  for (const Participant& one : participants)
    if (!one.is_server() && one.release.newest < level) names.insert(one.name);
  return names;
}

}  // namespace

Participant participant_of(const OpenSessionInfo& session) {
  const answers::ClientKind kind = session.client_kind;
  // upgrade.status calls every other program a client.
  const bool is_named = kind == answers::ClientKind::Mount || kind == answers::ClientKind::Gateway;
  return {
      .kind = is_named ? answers::kind_name(kind) : "client", .name = session.client_name, .release = session.release};
}

answers::Program describe_participant(const Participant& one) {
  return {.kind = one.kind,
          .name = one.name,
          .answers = one.answers,
          .version = one.release.version,
          .oldest_level = one.release.oldest,
          .newest_level = one.release.newest};
}

void UpgradeMethods::add_to(rpc::MethodTable& methods) {
  methods.add({.name = "upgrade.status",
               .signature = "S:",
               .help = kUpgradeStatusHelp,
               .handler = [this](const std::vector<rpc::Value>&) { return status(); },
               .rights = Rights::Status});
  methods.add({.name = "upgrade.finish",
               .signature = kUpgradeFinishSignature,
               .help = kUpgradeFinishHelp,
               .handler = [this](std::vector<rpc::Value> parameters) { return finish(std::move(parameters)); }});
}

/// What a dataserver said a moment ago may be of the process before a restart.
Task<void> UpgradeMethods::until_dataservers_answer(Time asked) {
  const auto is_awaited = [this, asked] {
    const RingWatch* watch = leading_.map.watch();
    const Result<SharedRing> ring = leading_.map.state();
    if (watch == nullptr || !ring.ok()) return false;
    for (Slot slot = 0; slot < watch->slot_count(); ++slot) {
      const SlotView& view = watch->view(slot);
      if (!(*ring)->cluster.addresses[slot].empty() && view.reachable && view.answered < asked) return true;
    }
    return false;
  };
  const Time end = asked + timing::kHeartbeatEvery + timing::kHeartbeatTimeout;
  while (is_awaited() && leading_.loop.now() < end) co_await sleep_for(leading_.loop, kUpgradeLookEvery);
}

Result<std::vector<Participant>> UpgradeMethods::dataservers(Time asked) {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  std::vector<Participant> found;
  for (Slot slot = 0; ring && slot < ring->slots.size(); ++slot) {
    if (ring->cluster.addresses[slot].empty()) continue;
    const SlotView& view = leading_.map.watch()->view(slot);
    Participant& one = found.emplace_back(Participant{.kind = "dataserver", .name = ring->cluster.addresses[slot]});
    one.answers = view.reachable && view.answered >= asked;
    one.trouble = view.trouble;
    if (!view.last) continue;
    one.release = view.last->identity.release;
    one.is_ready = view.last->start_id == ring->slots[slot].granted_to;
  }
  return found;
}

Result<std::vector<Participant>> UpgradeMethods::clients() {
  MENDFS_TRY(const std::vector<OpenSessionInfo> sessions, leading_.names.open_sessions());
  return std::ranges::to<std::vector>(sessions | std::views::transform(participant_of));
}

Task<Result<UpgradeState>> UpgradeMethods::survey() {
  const Time asked = leading_.loop.now();
  const LogIndex applied = leading_.member.applied();
  heartbeats_.look_now();
  const std::vector<raft::Introduction> met = co_await leading_.member.meet_others();
  co_await until_dataservers_answer(asked);
  UpgradeState state;
  state.level = leading_.names.level();
  for (const raft::Member& member : leading_.member.replica()->configuration().members) {
    Participant one{.kind = "metaserver", .name = member.address};
    const auto answer = std::ranges::find(met, member.id, &raft::Introduction::id);
    one.answers = answer != met.end();
    if (one.answers) {
      one.release = answer->release;
      one.is_ready = answer->hears_leader && answer->last.index + kEntriesBehindMax >= applied;
    }
    // This metaserver comes first, since it surely answers.
    state.participants.insert(answer == met.begin() ? state.participants.begin() : state.participants.end(), one);
  }
  MENDFS_CO_TRY(const std::vector<Participant> servers, dataservers(asked));
  state.participants.insert(state.participants.end(), servers.begin(), servers.end());
  MENDFS_CO_TRY(const std::vector<Participant> others, clients());
  state.participants.insert(state.participants.end(), others.begin(), others.end());
  co_return state;
}

/// Returns true if, without some host, there is no majority of metaservers, or too few dataservers are left for a
/// leader or a write.
Result<bool> UpgradeMethods::do_calls_wait_for_a_restart() {
  MENDFS_TRY(const SharedRing ring, leading_.map.state());
  std::vector<std::string> voters;
  for (const raft::Member& member : leading_.member.replica()->configuration().members)
    if (member.votes) voters.push_back(member.address.substr(0, member.address.rfind(':')));
  if (2 * most_on_one_host(voters) >= voters.size()) return true;
  if (!ring) return false;
  const std::vector<std::string> hosts = host_names(*ring);
  const auto hosts_of = [&hosts](const auto& slots) {
    std::vector<std::string> names;
    names.reserve(slots.size());
    for (const Slot slot : slots) names.push_back(hosts[slot]);
    return names;
  };
  const std::vector<std::string> holding = hosts_of(ring->holders());
  if (2 * most_on_one_host(holding) > holding.size()) return true;
  return std::ranges::any_of(ring->lists->lists(), [&](const auto& entry) {
    const std::vector<std::string> names = hosts_of(entry.second.slots());
    return !names.empty() && names.size() - most_on_one_host(names) < entry.second.write_min;
  });
}

Task<Result<rpc::Value>> UpgradeMethods::status() {
  MENDFS_CO_TRY(const UpgradeState state, co_await survey());
  MENDFS_CO_TRY(const answers::Verdict verdict, co_await health_.verdict(kVerdictWaitSeconds));
  std::string why_wait = state.why_to_wait();
  if (why_wait.empty()) why_wait = why_not_to_restart(verdict);
  const bool has_next = state.next_level() > state.level;
  const Result<void> may_finish = has_next ? state.check_finish(false) : Result<void>();
  answers::UpgradeStatus out;
  out.level = state.level;
  out.next_level = state.next_level();
  out.is_under_way = state.is_under_way();
  out.may_restart = why_wait.empty();
  out.why_wait = why_wait;
  MENDFS_CO_TRY(out.calls_wait_for_a_restart, do_calls_wait_for_a_restart());
  out.may_finish = has_next && may_finish.ok();
  out.why_not_finish = may_finish.ok() ? std::string() : may_finish.error().message;
  for (const Participant& one : state.participants) out.programs.push_back(describe_participant(one));
  co_return rpc::to_value(out);
}

Task<Result<rpc::Value>> UpgradeMethods::finish(std::vector<rpc::Value> parameters) {
  const bool* force = parameters.empty() ? nullptr : parameters[0].get<bool>();
  if (!parameters.empty() && force == nullptr) co_return Error{ErrorCode::InvalidArgument, "force is True or False"};
  MENDFS_CO_TRY_VOID(leading_.read_only.check());
  MENDFS_CO_TRY(const UpgradeState state, co_await survey());
  const Level next = state.next_level();
  if (next > state.level) {
    MENDFS_CO_TRY_VOID(state.check_finish(force != nullptr && *force));
    MENDFS_CO_TRY_VOID(co_await leading_.submitter.raise_level(next));
    heartbeats_.call_all_now();
    co_await until_dataservers_answer(leading_.loop.now());
  }
  std::set<std::string> old = old_clients(state.participants, next);
  // Old clients get no new lease. Until the last one is over they rely on their locks and caches, and until its fence
  // holds they can write.
  bool is_fenced = false;
  for (const Time end = leading_.loop.now() + 2 * timing::kSessionLease; !is_fenced && leading_.loop.now() < end;) {
    MENDFS_CO_TRY(const std::vector<Participant> open, clients());
    const std::set<std::string> left = old_clients(open, next);
    old.insert(left.begin(), left.end());
    MENDFS_CO_TRY(const std::vector<protocol::Fence> fences, leading_.names.fences_above(0));
    is_fenced = left.empty() && (fences.empty() || leading_.map.fence_enforced(fences.back().number));
    if (!is_fenced) co_await sleep_for(leading_.loop, timing::kSessionLookEvery);
  }
  answers::FinishedUpgrade out;
  out.is_fenced = is_fenced;
  out.level_before = state.level;
  out.level = next;
  (is_fenced ? out.shut_out : out.not_fenced).assign(old.begin(), old.end());
  co_return rpc::to_value(out);
}

}  // namespace mendfs::metaserver
