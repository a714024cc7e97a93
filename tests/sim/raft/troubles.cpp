#include "tests/sim/raft/troubles.h"

#include <algorithm>

#include "tests/sim/raft/group/sim_member.h"

namespace mendfs::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

}  // namespace

Troubles::Troubles(SimGroup& group) : group_(group), random_(group.random()) {
  group.set_conditions({.clock_error_max = random_.one_in(2) ? 0 : 0.12});
  Settings& settings = group.settings();
  settings.raft.memory_size_max = random_.one_in(2) ? 500 : 16u << 20;
  settings.raft.apply_size_max = random_.one_in(2) ? 200 : 256u << 10;
  settings.raft.apply_delay = milliseconds(random_.one_in(2) ? 0 : 10);
  settings.raft.spread = milliseconds(random_.one_in(2) ? 300 : 20);
  settings.raft.lease = milliseconds(random_.one_in(4) ? 0 : 300);
  settings.log_segment_size = random_.one_in(2) ? 4096 : 16u << 10;
  settings.checkpoint_bytes = random_.one_in(2) ? random_.between(1, 500) : 8u << 20;
  settings.entries_kept = random_.one_in(2) ? 0 : random_.below(200);
  change_weather();
}

void Troubles::begin() { plan(); }

void Troubles::change_weather() {
  const auto sometimes = [&](std::uint32_t most) {
    return random_.one_in(2) ? 0 : static_cast<std::uint32_t>(random_.below(most));
  };
  Conditions conditions = group_.conditions();
  conditions.delay_max = microseconds(random_.between(100, random_.one_in(4) ? 20'000 : 1000));
  conditions.late = sometimes(random_.one_in(4) ? 500'000 : 20'000);
  conditions.late_max = milliseconds(random_.between(20, 3000));
  conditions.lost = sometimes(random_.one_in(4) ? 300'000 : 50'000);
  conditions.doubled = sometimes(100'000);
  conditions.sync_max = microseconds(random_.between(100, random_.one_in(4) ? 100'000 : 5000));
  if (group_.leader()) conditions.deaths = sometimes(2000);
  group_.set_conditions(conditions);
  pace_ = milliseconds(random_.one_in(2) ? 1500 : random_.between(20, 500));
}

void Troubles::plan() {
  group_.at(group_.now() + Duration(random_.below(static_cast<std::uint64_t>(pace_.count()))), [this] {
    if (is_over_) return;
    happen();
    plan();
  });
}

void Troubles::happen() {
  const Host host = random_.below(group_.host_count());
  // Those who lead are the more interesting victims.
  const Host victim = random_.one_in(2) ? group_.leader().value_or(host) : host;
  for (Host other = 0; other < group_.host_count(); ++other)
    if (SimMember* member = group_.member(other); member != nullptr && group_.now() > saves_after_ && random_.one_in(4))
      member->save();
  switch (random_.below(19)) {
    case 0:
      group_.kill(victim);
      break;
    case 1:
      group_.cut_power(victim);
      break;
    case 2:
      cut_power();
      break;
    case 3:
      group_.pause(victim, milliseconds(random_.between(1, 2000)));
      break;
    case 4:
    case 5:
      cut_links();
      break;
    case 6:
      isolate(victim);
      break;
    case 7:
      group_.mend_links();
      break;
    case 8:
      lose_disk(victim);
      break;
    case 9:
      group_.fill_disk(victim, milliseconds(random_.between(1, 2000)));
      break;
    case 10:
      change_weather();
      break;
    case 11:
      lose_end_while_others_lag();
      break;
    case 12:
      if (SimMember* member = group_.member(victim)) member->stop();
      break;
    case 13:
      depose_leader();
      break;
    default:
      change_members();
  }
  for (Host other = 0; other < group_.host_count(); ++other)
    if (group_.member(other) == nullptr) start_later(other);
}

void Troubles::start_later(Host host) {
  const Duration delay = milliseconds(random_.between(0, random_.one_in(2) ? 20 : 2000));
  group_.at(group_.now() + delay, [this, host] { group_.start(host); });
}

/// Of most machines at once.
void Troubles::cut_power() {
  for (Host host = 0; host < group_.host_count(); ++host)
    if (!random_.one_in(4)) group_.cut_power(host);
}

void Troubles::cut_links() {
  const std::uint64_t rarity = random_.between(2, 4);
  group_.mend_links();
  for (Host from = 0; from < group_.host_count(); ++from)
    for (Host to = 0; to < group_.host_count(); ++to)
      if (random_.one_in(rarity)) group_.cut(from, to);
}

/// Its users still reach it.
void Troubles::isolate(Host host) {
  const bool hears = random_.one_in(4);
  const bool is_heard = !hears && random_.one_in(4);
  group_.mend_links();
  for (Host other = 0; other < group_.host_count(); ++other) {
    if (!is_heard) group_.cut(host, other);
    if (!hears) group_.cut(other, host);
  }
}

void Troubles::lose_disk(Host host) {
  if (!can_do_without(host)) return;
  disk_lost_ = group_.now();
  if (random_.one_in(2))
    group_.wipe(host);
  else
    (void)group_.lose_end_of_log(host);
}

/// One member is cut off, so that only some have the last entries. Then one of these loses them, and the leader is the
/// one that is cut off: the others must not go on without what they had acknowledged.
void Troubles::lose_end_while_others_lag() {
  const Host lags = random_.below(group_.host_count());
  isolate(lags);
  saves_after_ = group_.now() + std::chrono::seconds(3);
  group_.at(saves_after_, [this, lags] {
    const std::optional<Host> leader = group_.leader();
    const Host host = random_.below(group_.host_count());
    if (is_over_ || !leader || *leader == lags || *leader == host || host == lags || !can_do_without(host)) return;
    disk_lost_ = group_.now();
    (void)group_.lose_end_of_log(host);
    group_.start(host);
    isolate(*leader);
  });
}

/// The leader is cut off with entries that nobody else has. It hears of the next one with a slow disk.
void Troubles::depose_leader() {
  const std::optional<Host> leader = group_.leader();
  if (!leader) return;
  isolate(*leader);
  for (std::uint64_t count = random_.below(60); count > 0; --count)
    group_.call(*leader, {.number = random_.next()}, [](std::optional<std::uint64_t>) {});
  group_.at(group_.now() + milliseconds(random_.between(700, 1200)), [this, host = *leader] {
    SimMember* member = group_.member(host);
    if (is_over_ || member == nullptr) return;
    group_.mend_links();
    group_.process(host).disk().set_latency(milliseconds(10), milliseconds(100));
    stop_after(host, member->applied());
  });
}

/// It is stopped as soon as it has applied more, and killed if that takes too long.
void Troubles::stop_after(Host host, raft::Index applied) {
  SimMember* member = group_.member(host);
  if (is_over_ || member == nullptr) return;
  if (member->applied() <= applied)
    return group_.at(group_.now() + milliseconds(10), [this, host, applied] { stop_after(host, applied); });
  member->stop();
  group_.at(group_.now() + milliseconds(random_.below(200)), [this, host] {
    if (is_over_) return;
    group_.kill(host);
    group_.start(host);
  });
}

/// Whether the directory still has all that it acknowledged.
bool Troubles::is_whole(const raft::MemberId& id) const {
  const std::optional<Host> host = group_.host_of(id);
  if (!host || group_.id_of(*host) != id) return false;
  return group_.record_of(*host).image().is_whole();
}

/// Whether in each configuration that anybody may go by, a majority of the others is whole, also if its learners are
/// given a vote at this moment.
bool Troubles::can_do_without(Host host) const {
  const auto has_majority = [&](const raft::Configuration& configuration) {
    return configuration.voter_count() == 0 || configuration.reached_by_majority([&](const raft::MemberId& id) {
      return id != group_.id_of(host) && is_whole(id) ? 1 : 0;
    }) == 1;
  };
  const auto survives = [&](raft::Configuration configuration) {
    if (!has_majority(configuration)) return false;
    for (raft::Member& member : configuration.members) member.votes = true;
    return has_majority(configuration);
  };
  for (Host other = 0; other < group_.host_count(); ++other) {
    if (!std::ranges::all_of(group_.record_of(other).configurations(), survives)) return false;
  }
  return true;
}

void Troubles::change_members() {
  const std::optional<Host> leader = group_.leader();
  // A leader refuses to give up a member that it cannot do without. But it takes a moment to notice that one is gone.
  if (!leader || group_.now() < disk_lost_ + std::chrono::seconds(1)) return;
  const Host host = random_.below(group_.host_count());
  const raft::MemberId id = group_.id_of(host);
  if (id.is_zero()) return;
  (void)group_.member(*leader)->ask([&](raft::Raft& raft) {  // a refusal is fine
    const std::vector<raft::MemberStatus> members = raft.status().members;
    const bool is_member =
        std::any_of(members.begin(), members.end(), [&](const auto& member) { return member.member.id == id; });
    if (!is_member) return raft.add_member(id, group_.address_of(host));
    if (members.size() > 3 && random_.one_in(2)) return raft.remove_member(id);
    return raft.transfer_to(id);
  });
  if (random_.one_in(4)) isolate(*leader);
}

void Troubles::end() {
  is_over_ = true;
  group_.set_conditions({.clock_error_max = group_.conditions().clock_error_max});
  group_.mend_links();
  for (Host host = 0; host < group_.host_count(); ++host) {
    group_.fill_disk(host, {});
    group_.start(host);
  }
}

}  // namespace mendfs::sim
