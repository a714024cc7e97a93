#include "tests/sim/raft/group/sim_group.h"

#include <fmt/format.h>

#include "tests/sim/raft/group/log_damage.h"
#include "tests/sim/raft/group/sim_member.h"

namespace mendfs::sim {
namespace {

/// As a service manager does.
constexpr auto kStartAgainAfter = 100ms;

}  // namespace

SimGroup::SimGroup(std::uint64_t seed, std::size_t host_count) : hosts_(host_count), world_(seed) {
  for (Host host = 0; host < host_count; ++host) {
    hosts_[host].process = &world_.process("m" + std::to_string(host));
    process(host).kv().set_interruption([this, host] { return dies(host); });
    process(host).disk().set_fault([this, host](DiskOperation operation, const std::string&) -> std::optional<Error> {
      if (operation == DiskOperation::Read) return std::nullopt;  // it has no effect
      // A sync that has begun goes on without its process.
      const bool goes_on = operation == DiskOperation::Sync || operation == DiskOperation::SyncDirectory;
      if (!dies(host) || goes_on) return std::nullopt;
      return Error{ErrorCode::Io, "the process is dead"};
    });
  }
  set_conditions({});
}
SimGroup::~SimGroup() = default;

void SimGroup::set_conditions(const Conditions& conditions) {
  conditions_ = conditions;
  for (const Machine& machine : hosts_) machine.process->disk().set_latency({}, conditions.sync_max);
}

bool SimGroup::step(Time end) {
  const bool has_run = world_.scheduler().step(end);
  end_processes();
  return has_run;
}

void SimGroup::end_processes() {
  for (Host host = 0; const Machine& machine : hosts_) {
    const bool has_ended = machine.member != nullptr && machine.member->has_ended();
    if (has_ended) at(now() + kStartAgainAfter, [this, host] { start(host); });
    if (has_ended || machine.is_dying) kill(host);
    ++host;
  }
}

void SimGroup::run_for(Duration duration) {
  const Time end = now() + duration;
  while (step(end)) continue;
}

void SimGroup::found(const std::vector<Host>& hosts) {
  std::vector<std::string> founders;
  for (const Host host : hosts) founders.push_back(address_of(host));
  for (const Host host : hosts) {
    hosts_[host].founders = founders;
    start(host);
  }
}

void SimGroup::start(Host host) {
  Machine& machine = hosts_[host];
  if (machine.member != nullptr) return;
  // As wrong as can be, or anything between.
  const auto error = random().one_in(2)   ? static_cast<double>(random().below(2001)) / 1000 - 1
                     : random().one_in(2) ? 1
                                          : -1;
  const SkewedLoop loop(process(host).loop(), 1 + error * conditions_.clock_error_max,
                        1h + Duration(random().below(1'000'000'000'000)));
  const metaserver::MemberOptions options{.self = address_of(host),
                                          .founders = machine.founders,
                                          .joins = machine.founders.empty(),
                                          .place = address_of(host),
                                          .log_segment_size = settings_.log_segment_size,
                                          .checkpoint_bytes = settings_.checkpoint_bytes,
                                          .entries_kept = settings_.entries_kept,
                                          .piece_size = settings_.piece_size,
                                          .raft = settings_.raft};
  process(host).start([&](Env&) {
    auto member = std::make_shared<SimMember>(*this, host, options, loop);
    machine.member = member.get();
    return member;
  });
}

SimMember* SimGroup::member(Host host) const {
  SimMember* member = hosts_[host].member;
  return member != nullptr && member->takes_part() ? member : nullptr;
}

void SimGroup::see_start(Host host, const raft::MemberId& id, DeviceImage found, raft::Index applied) {
  Machine& machine = hosts_[host];
  if (!machine.id.is_zero() && machine.id != id) watch_.fail(fmt::format("m{} has lost its id", host));
  machine.id = id;
  homes_[id] = host;
  if (const std::string wrong = machine.record.start(std::move(found)); !wrong.empty())
    watch_.fail(fmt::format("m{}: {}", host, wrong));
  watch_.start(id, machine.record.image(), applied);
}

void SimGroup::kill(Host host) {
  process(host).kill();
  hosts_[host].member = nullptr;
  hosts_[host].is_dying = false;
}

void SimGroup::cut_power(Host host) {
  kill(host);
  process(host).power_cut();
}

void SimGroup::pause(Host host, Duration duration) {
  if (hosts_[host].member == nullptr) return;
  process(host).loop().set_paused(true);
  hosts_[host].paused_until = now() + duration;
  at(now() + duration, [this, host] {
    if (hosts_[host].paused_until <= now()) process(host).loop().set_paused(false);
  });
}

void SimGroup::fill_disk(Host host, Duration duration) {
  const auto set_full = [this, host] {
    const bool is_full = now() < hosts_[host].full_until;
    process(host).disk().set_capacity(is_full ? 0 : 1ULL << 40);
    process(host).kv().set_full(is_full);
  };
  hosts_[host].full_until = now() + duration;
  set_full();
  at(now() + duration, set_full);
}

void SimGroup::wipe(Host host) {
  kill(host);
  process(host).wipe();
  hosts_[host].record = {};
  hosts_[host].id = {};
  hosts_[host].founders.clear();
}

bool SimGroup::lose_end_of_log(Host host) {
  cut_power(host);
  DeviceImage& image = record_of(host).image();
  // What was acknowledged in the last second may not be noted: nobody would notice that it is gone.
  if (!record_of(host).is_certain() || image.entries.empty() || image.state.acknowledged.index != image.last())
    return false;
  const std::optional<raft::Index> left = cut_log(process(host), image.last(), random());
  if (left) image.entries.resize(*left - image.base.last.index);
  return left.has_value();
}

std::optional<Host> SimGroup::host_of(const raft::MemberId& id) const {
  const auto home = homes_.find(id);
  return home == homes_.end() ? std::nullopt : std::optional(home->second);
}

std::optional<Host> SimGroup::leader() const {
  std::optional<Host> leader;
  raft::Term term = 0;
  for (Host host = 0; host < hosts_.size(); ++host) {
    const SimMember* member = hosts_[host].member;
    if (member == nullptr || !member->standing().leads || member->standing().term < term) continue;
    leader = host;
    term = member->standing().term;
  }
  return leader;
}

void SimGroup::run_in(Host host, const std::function<void(SimMember&)>& work) {
  SimMember* member = hosts_[host].member;
  if (member == nullptr) return;
  if (process(host).loop().paused()) return process(host).loop().post([member, work] { work(*member); });
  work(*member);
}

bool SimGroup::dies(Host host) {
  if (process(host).alive() && random().per_million(conditions_.deaths)) hosts_[host].is_dying = true;
  return hosts_[host].is_dying;
}

void SimGroup::question_others(Host leader, raft::Term term) {
  const auto read = [](SimMember& member) { member.serve({.is_read = true}, [](std::optional<std::uint64_t>) {}); };
  const auto look = [this, term](SimMember& member) {
    if (!member.standing().leads || member.standing().term >= term) return;
    (void)member.ask([](raft::Raft&) { return Result<void>(); });  // it may have stood still until now
    if (member.standing().leads)
      watch_.fail(fmt::format("the leader of term {} still serves a second after that of term {} began",
                              member.standing().term, term));
  };
  for (Host other = 0; other < hosts_.size(); ++other) {
    if (other == leader) continue;
    for (const auto delay : {0ms, 20ms, 100ms, 200ms}) at(now() + delay, [this, other, read] { run_in(other, read); });
    at(now() + 1s, [this, other, look] { run_in(other, look); });
  }
}

void SimGroup::carry(Host from, Host to, const std::function<void()>& arrive) {
  const int copies = random().per_million(conditions_.lost) ? 0 : random().per_million(conditions_.doubled) ? 2 : 1;
  for (int i = 0; i < copies; ++i) {
    const Duration most = random().per_million(conditions_.late) ? conditions_.late_max : conditions_.delay_max;
    const Duration spread = most - conditions_.delay_min;
    const Duration delay = conditions_.delay_min + Duration(random().below(static_cast<std::uint64_t>(spread.count())));
    if (!cuts_.contains({from, to})) at(now() + delay, arrive);
  }
}

void SimGroup::send(Host from, Host to, std::string message) {
  if (dies(from)) return;
  ++message_count_;
  carry(from, to, [this, from, to, bytes = std::move(message)] {
    if (on_message) on_message(from, to, raft::decode_message(bytes).value());
    run_in(to, [from, bytes](SimMember& member) { member.receive(from, bytes); });
  });
}

void SimGroup::call(Host host, Request request, Answer answer) {
  const Answer answer_later = [this, host, answer = std::move(answer)](std::optional<std::uint64_t> value) {
    if (dies(host)) return;
    carry(host, hosts_.size(), [answer, value] { answer(value); });
  };
  carry(hosts_.size(), host, [this, host, request, answer_later] {
    run_in(host, [=](SimMember& member) { member.serve(request, answer_later); });
  });
}

}  // namespace mendfs::sim
