// What members say to each other, word for word, in the files of traces/: a change of the protocol shows there first.
//
//   MENDFS_WRITE_TRACES=1 build/bin/unit_raft "[trace]"     writes them anew; read what git diff shows then
#include <fmt/format.h>

#include <catch2/catch.hpp>
#include <cstdlib>
#include <fstream>
#include <iterator>

#include "tests/sim/raft/group/message_text.h"
#include "tests/sim/raft/group/sim_group.h"
#include "tests/sim/raft/group/sim_member.h"

namespace mendfs::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

/// A group on a quiet network, where each message takes a tenth of a millisecond, and the story of what befalls it.
class Story {
 public:
  Story() {
    group_.set_conditions(
        {.delay_min = microseconds(100), .delay_max = microseconds(100) + Duration(1), .sync_max = Duration(1)});
    group_.settings().piece_size = 300;
  }

  SimGroup& group() { return group_; }
  /// Writes down what is said from now on.
  void tell(const std::string& what) {
    text_ += what + "\n";
    group_.on_message = [this](Host from, Host to, const raft::Message& message) {
      if (group_.member(to) != nullptr) text_ += fmt::format("m{} > m{}  {}\n", from, to, text_of(message));
    };
  }
  /// Until one leads that is not `old`, and the others know.
  Host new_leader(std::optional<Host> old = {}) {
    while (!group_.leader() || group_.leader() == old) group_.step(group_.now() + std::chrono::seconds(1));
    group_.run_for(milliseconds(1));
    return *group_.leader();
  }
  void catch_up(Host late, Host leader) {
    while (group_.member(late) == nullptr || group_.member(late)->applied() < group_.member(leader)->applied())
      group_.step(group_.now() + milliseconds(1));
    group_.run_for(milliseconds(1));
  }
  void append(Host leader, std::uint64_t number) {
    group_.member(leader)->serve({.number = number}, [](std::optional<std::uint64_t>) {});
  }

  /// Compares it with the file of that name.
  void check(const std::string& name) const {
    const std::string path = fmt::format("{}/{}.txt", MENDFS_TRACES, name);
    if (std::getenv("MENDFS_WRITE_TRACES") != nullptr) std::ofstream(path) << text_;
    std::ifstream file(path);
    const std::string stored{std::istreambuf_iterator<char>(file), {}};
    INFO("if this is on purpose: MENDFS_WRITE_TRACES=1 build/bin/unit_raft \"[trace]\", and read the difference");
    CHECK(text_ == stored);
  }

 private:
  SimGroup group_{1, 3};
  std::string text_;
};

Task<Result<void>> write_log(SimProcess* process, std::vector<std::string> entries) {
  metaserver::SegmentedLog::World world{process->loop(), process->disk(), process->random(), process->log()};
  metaserver::SegmentedLog::Options options;
  options.segment_size = 4096;
  MENDFS_CO_TRY(const auto log, co_await metaserver::SegmentedLog::open(world, std::move(options)));
  co_return co_await log->append(1, std::move(entries));
}

/// Each host has a log whose entries have these terms.
void prepare(SimGroup& group, const std::vector<std::vector<raft::Term>>& logs) {
  raft::MemberFile file{.state = {.group = {1, 1}, .term = 8}};
  std::vector<raft::Member>& members = file.base.configuration.members;
  for (Host host = 0; host < logs.size(); ++host) members.push_back({{host + 1, 0}, SimGroup::address_of(host), true});
  for (Host host = 0; host < logs.size(); ++host) {
    file.id = members[host].id;
    file.place = members[host].address;
    group.process(host).disk().put("member", encode(file));
    std::vector<std::string> entries;
    for (const raft::Term term : logs[host]) entries.push_back(encode(raft::Entry{term, raft::EntryKind::Start}));
    REQUIRE(run(group.world(), write_log(&group.process(host), std::move(entries))).ok());
  }
  for (Host host = 0; host < logs.size(); ++host) group.start(host);
}

std::vector<raft::Entry> entries_of(SimGroup& group, Host host) { return group.record_of(host).image().entries; }

}  // namespace

TEST_CASE("trace: three members elect a leader", "[raft][trace]") {
  Story story;
  story.tell("m0 has founded a group with two blank members. 2/1 is the second entry, of term 1.");
  story.group().found({0, 1, 2});
  story.new_leader();
  story.check("election");
}

TEST_CASE("trace: a leader repairs the logs of Figure 7 of the paper", "[raft][trace]") {
  Story story;
  story.tell("The terms of the entries: m0 has 1 1 1 4 4 5 5 6 6 6, m1 has 1 1 1 4, m2 has 1 1 1 2 2 2 3 3 3 3 3.");
  SimGroup& group = story.group();
  prepare(group, {{1, 1, 1, 4, 4, 5, 5, 6, 6, 6}, {1, 1, 1, 4}, {1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3}});
  story.new_leader();
  for (Host host = 0; host < 3; ++host) CHECK(entries_of(group, host) == entries_of(group, 0));
  story.check("log-repair");
}

TEST_CASE("trace: a leader dies, and comes back with an entry that nobody else has", "[raft][trace]") {
  Story story;
  SimGroup& group = story.group();
  group.found({0, 1, 2});
  const Host old = story.new_leader();
  story.tell(fmt::format("m{} leads. It is cut off, takes a command as entry 3/2, and dies.", old));
  for (Host other = 0; other < 3; ++other) group.cut(old, other);
  story.append(old, 7);
  group.run_for(milliseconds(1));
  group.kill(old);
  group.mend_links();
  const Host next = story.new_leader(old);
  story.append(next, 8);
  group.run_for(milliseconds(1));
  story.tell(fmt::format("\nm{} comes back. Entry 3/3 takes the place of its 3/2.", old));
  group.start(old);
  story.catch_up(old, next);
  for (Host host = 0; host < 3; ++host) CHECK(entries_of(group, host) == entries_of(group, next));
  story.check("leader-dies");
}

TEST_CASE("trace: a leader hands over", "[raft][trace]") {
  Story story;
  SimGroup& group = story.group();
  group.found({0, 1, 2});
  const Host old = story.new_leader();
  const Host next = (old + 1) % 3;
  story.tell(fmt::format("m{} leads, and is asked to let m{} lead.", old, next));
  CHECK(group.member(old)->ask([&](raft::Raft& raft) { return raft.transfer_to(group.id_of(next)); }).ok());
  CHECK(story.new_leader(old) == next);
  story.check("hand-over");
}

TEST_CASE("trace: a member needs entries that the leader no longer has", "[raft][trace]") {
  Story story;
  SimGroup& group = story.group();
  group.found({0, 1, 2});
  const Host leader = story.new_leader();
  const Host late = (leader + 1) % 3;
  group.kill(late);
  for (std::uint64_t number = 0; number < 10; ++number) story.append(leader, number);
  group.run_for(std::chrono::seconds(1));
  group.member(leader)->save();
  group.run_for(milliseconds(100));
  story.tell(fmt::format("While m{} was away, the others got 10 commands, and forgot all but their outcome.", late));
  group.start(late);
  story.catch_up(late, leader);
  story.check("snapshot");
}

}  // namespace mendfs::sim
