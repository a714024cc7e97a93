// A group of metaservers that agree on a log, under the faults of many seeds.
//
//   MENDFS_SEEDS=10000 sim_raft "[seeds]"       how many, 200 by default
//   MENDFS_FIRST_SEED=5000 sim_raft "[seeds]"   where to begin, 1 by default
//   MENDFS_SEED=77 sim_raft "[seeds]"           one of them, with all messages
#include <fmt/core.h>

#include <catch2/catch.hpp>
#include <cstdlib>

#include "tests/sim/raft/group/list_users.h"
#include "tests/sim/raft/group/message_text.h"
#include "tests/sim/raft/group/sim_member.h"
#include "tests/sim/raft/troubles.h"

namespace mendfs::sim {
namespace {

std::uint64_t number_from_environment(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

/// Each second a leader asks five others 20 times whether they are there, and they answer.
constexpr std::uint64_t kIdleMessagesMax = 250;

struct Outcome {
  std::string failure;
  std::uint64_t trace = 0;
  std::size_t done_count = 0;
  raft::Term terms = 0;
};

/// Whether all members have the same list, which is everything.
std::string compare_members(SimGroup& group) {
  SimMember& leader = *group.member(*group.leader());
  for (const raft::MemberStatus& status : leader.status().members) {
    const std::optional<Host> host = group.host_of(status.member.id);
    if (!host || group.id_of(*host) != status.member.id) continue;  // that disk was lost
    SimMember& member = *group.member(*host);
    if (member.applied() != leader.applied() || member.places() != leader.places())
      return fmt::format("m{} has applied {} entries, and the leader {}", *host, member.applied(), leader.applied());
  }
  return {};
}

/// Whether each voter leads when it is asked to.
std::string let_all_lead(SimGroup& group) {
  for (const raft::MemberStatus& status : group.member(*group.leader())->status().members) {
    const std::optional<Host> host = group.host_of(status.member.id);
    if (!status.member.votes || !host || group.id_of(*host) != status.member.id) continue;
    group.run_for(std::chrono::milliseconds(200));  // the leader hears all
    const Result<void> asked =
        group.member(*group.leader())->ask([&](raft::Raft& raft) { return raft.transfer_to(status.member.id); });
    if (!asked.ok()) return fmt::format("m{} cannot be asked to lead: {}", *host, asked.error().message);
    const Time end = group.now() + std::chrono::seconds(2);
    while (group.leader() != host && group.step(end)) continue;
    if (group.leader() != host) return fmt::format("m{} does not lead, though it is asked to", *host);
  }
  return {};
}

/// Whether the leader keeps its term while one member does not hear it, and the others start again and again.
std::string disturb_leader(SimGroup& group) {
  const Host leader = *group.leader();
  const raft::Term term = group.member(leader)->standing().term;
  std::vector<Host> others;
  std::size_t voters = 0;
  for (const raft::MemberStatus& status : group.member(leader)->status().members) {
    if (!status.member.votes) continue;
    ++voters;
    const std::optional<Host> host = group.host_of(status.member.id);
    if (host && group.id_of(*host) == status.member.id && *host != leader) others.push_back(*host);
  }
  if (others.size() < std::max<std::size_t>(2, voters / 2 + 1)) return {};  // the deaf one is needed
  group.cut(leader, others.back());
  others.pop_back();
  for (int i = 0; i < 20; ++i) {
    group.run_for(std::chrono::milliseconds(100));
    group.kill(others[i % others.size()]);
    group.start(others[i % others.size()]);
  }
  group.mend_links();
  group.run_for(std::chrono::seconds(1));
  if (group.leader() != leader || group.member(leader)->standing().term != term)
    return fmt::format("m{} does not lead any more, though most hear it", leader);
  return {};
}

/// What the members say about it.
std::string reasons(SimGroup& group) {
  std::string all;
  for (Host host = 0; host < group.host_count(); ++host)
    if (SimMember* member = group.member(host)) all += fmt::format("\n  m{}: {}", host, member->status().why_no_leader);
  return all;
}

Outcome simulate(std::uint64_t seed, bool is_shown) {
  constexpr std::size_t kHosts = 6;
  SimGroup group(seed, kHosts);
  SimRandom& random = group.random();
  if (is_shown) {
    group.on_message = [&](Host from, Host to, const raft::Message& message) {
      fmt::print("{:.4f} m{} > m{} {}\n", static_cast<double>(group.now().count()) / 1e9, from, to, text_of(message));
    };
  }
  Troubles troubles(group);
  const std::vector<std::vector<Host>> founders = {{0}, {0, 1, 2}, {0, 1, 2}, {0, 1, 2, 3, 4}};
  group.found(founders[random.below(founders.size())]);
  for (Host host = 0; host < kHosts; ++host) group.start(host);
  ListUsers users(group, random.between(1, 5), std::chrono::milliseconds(random.between(5, 400)));
  const auto run = [&](Duration duration, auto is_enough) {
    const Time end = group.now() + duration;
    while (group.watch().failure().empty() && !is_enough() && group.step(end)) continue;
  };
  const auto never = [] { return false; };
  run(std::chrono::seconds(20), [&] { return group.leader().has_value(); });
  troubles.begin();
  run(std::chrono::seconds(20), never);
  troubles.end();
  run(std::chrono::seconds(3), never);
  const Time healed = group.now();
  run(std::chrono::seconds(2), never);
  users.stop();
  run(std::chrono::seconds(10), [&] { return users.are_done(); });
  const Duration longest = users.longest_since(healed);
  run(std::chrono::seconds(1), never);
  const std::uint64_t messages = group.message_count();
  run(std::chrono::seconds(1), never);

  Outcome outcome{.failure = group.watch().failure(), .done_count = users.done_count()};
  if (outcome.failure.empty() && group.message_count() > messages + kIdleMessagesMax)
    outcome.failure = fmt::format("an idle group sends {} messages in a second", group.message_count() - messages);
  if (outcome.failure.empty() && !group.leader()) outcome.failure = "nobody leads, though all is well" + reasons(group);
  if (outcome.failure.empty() && !users.are_done()) outcome.failure = "an operation has no answer after 10 s";
  if (outcome.failure.empty() && longest > std::chrono::seconds(1))
    outcome.failure = fmt::format("an operation took {} ms, though all was well", longest.count() / 1'000'000);
  if (outcome.failure.empty()) outcome.failure = compare_members(group);
  if (outcome.failure.empty()) outcome.failure = users.check(group.member(*group.leader())->places());
  if (outcome.failure.empty()) outcome.failure = let_all_lead(group);
  if (outcome.failure.empty()) outcome.failure = disturb_leader(group);
  if (outcome.failure.empty()) outcome.failure = group.watch().failure();
  if (group.leader()) outcome.terms = group.member(*group.leader())->standing().term;
  outcome.trace = random.next();
  return outcome;
}

}  // namespace

TEST_CASE("a group under faults agrees on one log and loses nothing it acknowledged", "[seeds]") {
  const std::uint64_t only = number_from_environment("MENDFS_SEED", 0);
  const std::uint64_t first = only != 0 ? only : number_from_environment("MENDFS_FIRST_SEED", 1);
  const std::uint64_t count = only != 0 ? 1 : number_from_environment("MENDFS_SEEDS", 200);
  std::size_t done_count = 0;
  raft::Term terms = 0;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const Outcome outcome = simulate(seed, only != 0);
    INFO("replay: MENDFS_SEED=" << seed << " build/bin/sim_raft \"[seeds]\"");
    CHECK(outcome.failure == "");
    done_count += outcome.done_count;
    terms += outcome.terms;
    if (seed % 20 == 0) CHECK(simulate(seed, false).trace == outcome.trace);
  }
  fmt::print("{} seeds: {} operations, {} terms\n", count, done_count, terms);
}

}  // namespace mendfs::sim
